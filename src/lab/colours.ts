/**
 * This style sheet has the colours of everything that is shown in a browser: the studio, and the pages that commands
 * write. They are Okabe and Ito's, for those who tell red from green and those who don't, as dark or as light as each
 * ground needs. They tell kinds of messages and operations apart; vermilion is for what is wrong, and for nothing else.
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
