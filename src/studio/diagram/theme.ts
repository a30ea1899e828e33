/** Holds the page's colours, each as `#` and six digits. */
export interface Theme {
  readonly ink: string;
  readonly quiet: string;
  readonly paper: string;
  readonly raised: string;
  readonly line: string;
  readonly wrong: string;
  /** Marks the current step. */
  readonly here: string;
  /** These colours go to the types of messages that a run has first; all further types are `quiet`. */
  readonly types: readonly string[];
}

/** Takes the colours from the page's style sheet, by the names that they have there. */
export function themeOf(colour: (name: string) => string): Theme {
  return {
    ink: colour('ink'),
    quiet: colour('quiet'),
    paper: colour('paper'),
    raised: colour('raised'),
    line: colour('line'),
    wrong: colour('wrong'),
    here: colour('blue'),
    types: [colour('blue'), colour('green'), colour('purple')],
  };
}

/** @param rank  is the type's place among the run's types of messages */
export function inkOf(rank: number, theme: Theme): string {
  return theme.types[rank] ?? theme.quiet;
}
