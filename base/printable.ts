/** Text from a file or a server, as it may be printed. */

/** Keeps the control characters in a name or a schema away from the terminal. */
export function printable(text: string): string {
  return text.replace(/[^\P{Cc}\n]/gu, (each) => `\\u${each.charCodeAt(0).toString(16).padStart(4, "0")}`);
}
