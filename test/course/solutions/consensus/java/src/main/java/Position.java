import java.util.Comparator;

/** Identifies an entry. Of two logs, the one that ends at the greater position is more recent. */
record Position(long index, long term) implements Comparable<Position> {
  static final Position START = new Position(0, 0);

  private static final Comparator<Position> ORDER =
      Comparator.comparingLong(Position::term).thenComparingLong(Position::index);

  @Override
  public int compareTo(Position other) {
    return ORDER.compare(this, other);
  }
}
