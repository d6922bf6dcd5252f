/** Where a browser goes after signing in: the page of the console that it asked for, and never another site. */

/** With the largest cookie it would not fit into the 4 KiB that nginx allows for a response's headers. */
export const RETURN_URL_LENGTH_MAX = 1_500;

/** `next` is a path within the console, such as `/topics?q=a`. `consoleUrl` ends with a slash. */
export function returnUrl(next: unknown, consoleUrl: URL): string {
  const home = consoleUrl.href;
  const target = typeof next === "string" && /^\/(?![/\\])/.test(next) ? URL.parse(`.${next}`, home) : null;
  if (!target?.href.startsWith(home) || target.href.startsWith(`${home}auth/`)) return home;
  return [target.href, target.origin + target.pathname].find((url) => url.length <= RETURN_URL_LENGTH_MAX) ?? home;
}

/** The address that begins a sign-in, and then returns to `next`. */
export function loginUrl(next: string, consoleUrl: URL): string {
  const within = returnUrl(next, consoleUrl).slice(consoleUrl.href.length - 1);
  const query = new URLSearchParams({ next: within }).toString();
  return `${consoleUrl.href}auth/login${query.length <= 2 * RETURN_URL_LENGTH_MAX ? `?${query}` : ""}`;
}

/** `next` as a path within the console, for a node that does not know the console's address. */
export function returnPath(next: unknown): string {
  const anyRoot = new URL("http://localhost/console/");
  return returnUrl(next, anyRoot)
    .slice(anyRoot.href.length - 1)
    .replace(/^\/+/, "/");
}
