/** Headless Chromium, and pages that fail a test on a script error, a CSP violation or a request to another host. */

import { expect } from "bun:test";
import { type Browser, type BrowserContextOptions, chromium, type Locator, type Page } from "playwright-core";
import { outsidePackage } from "./outside-packages.ts";
import { until } from "./wait.ts";

const { default: axe } = await outsidePackage("axe-core");

/** The whole browser starts processes for its own user interface with each page, which the headless shell lacks. */
export const chromiumPath = Bun.which("chromium-headless-shell") ?? Bun.which("chromium");

const flags = [
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  "--no-first-run",
  "--disable-quic",
  "--disable-gpu",
];

const PAGE_TIMEOUT_MS = 60_000;

let browser: Promise<Browser> | null = null;

export async function closeBrowser(): Promise<void> {
  await (await browser)?.close();
}

export async function withPage(
  url: string,
  use: (page: Page) => Promise<void>,
  { providerOrigin, user, ...options }: BrowserContextOptions & { providerOrigin?: string; user?: Credentials } = {},
) {
  browser ??= chromium.launch({ executablePath: chromiumPath as string, args: flags });
  const { origin } = new URL(url);
  const context = await (await browser).newContext({ baseURL: origin, timezoneId: "Asia/Kolkata", ...options });
  context.setDefaultTimeout(PAGE_TIMEOUT_MS);
  const page = await context.newPage();
  const problems: string[] = [];
  page.on("pageerror", (error) => problems.push(String(error.stack)));
  page.on("console", (message) => {
    if (/Content Security Policy|Trusted/.test(message.text())) problems.push(message.text());
  });
  page.on("request", (request) => {
    if (![origin, providerOrigin].includes(new URL(request.url()).origin)) problems.push(`requested ${request.url()}`);
  });
  try {
    await page.goto(url);
    if (user) await signInWithPassword(page, user);
    await use(page);
  } catch (failure) {
    console.log(page.url(), problems, (await page.locator("body").innerText()).slice(0, 3000));
    throw failure;
  } finally {
    await context.close();
  }
  expect(problems).toEqual([]);
}

type Credentials = { username: string; password: string };

export async function signInWithPassword(page: Page, { username, password }: Credentials): Promise<void> {
  await field(page, "Name").fill(username);
  await field(page, "Password").fill(password);
  await Promise.all([page.waitForEvent("load"), button(page, "Sign in").click()]);
}

type Scope = Page | Locator;

export const button = (scope: Scope, name: string) => scope.getByRole("button", { name, exact: true });
export const link = (scope: Scope, name: string) => scope.getByRole("link", { name, exact: true });
export const field = (scope: Scope, name: string) => scope.getByLabel(name, { exact: true });
export const region = (scope: Scope, name: string) => scope.getByRole("region", { name, exact: true });
export const dialog = (page: Page) => page.locator("dialog[open]");
export const rows = (scope: Scope, hasText: string | RegExp = "") => scope.locator("tbody tr", { hasText });
export const sees = (scope: Scope, text: string | RegExp) => scope.getByText(text).first().waitFor();

/** Waits until exactly this many elements match, and the last of them is visible. */
export async function counts(locator: Locator, count: number): Promise<void> {
  await until(() => locator.count(), {
    holds: (seen) => seen === count,
    what: `${count} of ${locator}`,
    timeoutMs: PAGE_TIMEOUT_MS,
  });
  if (count > 0) await locator.nth(count - 1).waitFor();
}

/** Submits the open dialog and waits until it has closed. */
export async function submit(page: Page, action: string): Promise<void> {
  await button(dialog(page), action).click();
  await dialog(page).waitFor({ state: "detached" });
}

/** What axe-core finds on the page as it is now, by the rules of WCAG 2.1 A and AA. */
export async function violationsOn(page: Page): Promise<string[]> {
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);
  const options = {
    runOnly: ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa"],
    resultTypes: ["violations"],
    preload: false,
  };
  const { violations } = await page.evaluate((given) => window.axe.run(given), options);
  return violations.flatMap(({ id, nodes }) =>
    nodes.map(({ html, any }) => `${id}: ${html.slice(0, 120)} ${any[0]?.message ?? ""}`),
  );
}
