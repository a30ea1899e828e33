/**
 * The colour palette of the studio and of generated HTML reports. It is Okabe and Ito's colour-blind-safe palette,
 * adjusted for light and dark backgrounds. Colours distinguish kinds of messages and operations. Vermilion is reserved
 * for errors.
 */
export const COLOURS = `:root {
  color-scheme: light dark;
  --ink: light-dark(#1c1e22, #e8e9ec);
  --quiet: light-dark(#666b75, #9aa0ab);
  --paper: light-dark(#fff, #16181d);
  --raised: light-dark(#f4f5f7, #20232a);
  --line: light-dark(#d9dce1, #343944);
  --blue: light-dark(#0072b2, #56b4e9);
  --green: light-dark(#008a64, #35c79d);
  --purple: light-dark(#b3578b, #dc9bc0);
  --wrong: light-dark(#c24f00, #ff8a3d);
  --message: var(--blue);
  --new: light-dark(#e3f1fa, #17364a);
}
`;
