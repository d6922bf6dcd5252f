/** Hides the passwords in configs and texts. */

import { addressIn, HIDDEN, hideInline, redactorOf } from "../../common/config/redaction.ts";
import type { RawConfig } from "../api/settings.ts";
import type { TaskRunner } from "../worker/types.ts";

export { HIDDEN, hideInline };

/** The secrets of one config. */
export class Secrets {
  /** The config as a response shows it. */
  readonly shown: RawConfig;
  readonly #redact: (text: string) => string;

  private constructor(config: RawConfig, names: ReadonlySet<string>, addresses: ReadonlyMap<string, string>) {
    const shown = Object.entries(config).map(([name, value]) => [
      name,
      names.has(name) && value !== "" ? (addresses.get(name) ?? HIDDEN) : hideInline(value),
    ]);
    this.shown = Object.fromEntries(shown);
    this.#redact = redactorOf(config, names);
  }

  static async of(worker: Pick<TaskRunner, "secretNames">, config: RawConfig): Promise<Secrets> {
    const names = await worker.secretNames(config);
    // A URL that is a secret only for the password that it may have shows where it leads, so that a change is noticed.
    const addresses = new Map<string, string>();
    for (const name of names) {
      const text = config[name] ?? "";
      const address = addressIn(text);
      if (address === null) continue;
      const isJdbc = name === "connection.url" && text.startsWith("jdbc:");
      if (isJdbc || !(await worker.secretNames({ ...config, [name]: "none" })).has(name)) addresses.set(name, address);
    }
    return new Secrets(config, names, addresses);
  }

  hideIn(text: string): string {
    return hideInline(this.#redact(text));
  }
}
