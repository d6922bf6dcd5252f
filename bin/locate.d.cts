type Environment = Record<string, string | undefined>;

/** The package's directory: a checkout, or node_modules/odradek. */
export const root: string;

export function isCheckout(): boolean;

/** One sentence that says why Odradek cannot run here and what to do; null if it can. */
export function unsupportedReason(): string | null;

/** The path of the pinned Bun; null if it is not installed. */
export function lookForBun(): string | null;

/** The path of the pinned Bun. @throws an Error whose message is one sentence for the user */
export function locateBun(): string;

/**
 * What to spawn to run `odradek ARGS…`. Relative paths in `args` resolve against this process's working directory.
 * @throws as `locateBun`
 */
export function programCommand(
  args: readonly string[],
  env?: Environment,
): { command: string; args: string[]; cwd: string; env: Environment };
export const CLIENT_COMMANDS: readonly string[];
