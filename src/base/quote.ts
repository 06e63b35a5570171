// In characters. CTDB cuts log lines at about 1,000 bytes, so a quoted value must leave room for the rest of the
// message.
const LONGEST_QUOTE = 120;

/**
 * Puts `text` in double quotes for a message. Everything but visible ASCII is escaped as in JSON, because it may be
 * invisible or look like another character. After 120 characters the text is cut, with `...`.
 */
export function quote(text: string): string {
  const whole = JSON.stringify(text.slice(0, LONGEST_QUOTE + 1)).replace(
    /[^ -~]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  return whole.length - 2 <= LONGEST_QUOTE ? whole : `${whole.slice(0, LONGEST_QUOTE + 1)}..."`;
}

/**
 * Characters that a reader cannot see, or that move the cursor or change the direction of writing: control and format
 * characters, lone surrogates, spaces other than U+0020, and characters that fonts leave blank.
 */
export const UNSEEN = /[\p{C}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]|(?! )\p{Zs}/gu;
