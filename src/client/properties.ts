/** The properties of a Java client, with typed getters. Names that no getter asks for are ignored, as in Java. */

import type { Address } from "../../base/ports.ts";
import { findChoice, tryParse } from "../common/config/value.ts";
import { ClientError } from "./errors.ts";

export class ClientProperties {
  readonly texts: ReadonlyMap<string, string>;

  /** A later entry replaces an earlier one of the same name. */
  constructor(entries: Iterable<readonly [name: string, value: string]> = []) {
    this.texts = new Map(entries);
  }

  with(entries: Iterable<readonly [name: string, value: string]>): ClientProperties {
    return new ClientProperties([...this.texts, ...entries]);
  }

  string(name: string): string | undefined {
    return this.texts.get(name)?.trim();
  }

  int(name: string, fallback: number, min = 0): number {
    const text = this.string(name);
    if (text === undefined) return fallback;
    const value = tryParse("long", text) as number | null;
    if (value === null) throw invalid(name, text, "it must be an integer");
    if (value < min) throw invalid(name, text, `it must be at least ${min}`);
    return value;
  }

  boolean(name: string, fallback: boolean): boolean {
    return this.choice(name, ["true", "false"], fallback ? "true" : "false") === "true";
  }

  /** Ignores case. */
  choice<T extends string>(name: string, choices: readonly T[], fallback: T): T {
    const text = this.string(name);
    if (text === undefined) return fallback;
    const choice = findChoice(choices, text);
    if (choice === undefined) throw invalid(name, text, `it must be one of ${choices.join(", ")}`);
    return choice;
  }

  list(name: string): string[] {
    return (tryParse("list", this.string(name) ?? "") as string[]).filter((entry) => entry !== "");
  }

  /** A list of host:port, each optionally preceded by a protocol name and "://". */
  addresses(name: string): Address[] {
    return this.list(name).map((entry) => {
      const match = /^(?:[\w.%-]*:\/\/)?\[?([\w.%:-]*)\]?:(\d{1,5})$/.exec(entry);
      const port = Number(match?.[2]);
      if (match === null || port > 65_535) throw invalid(name, entry, "it must be host:port, such as localhost:9092");
      return { host: match[1] || "localhost", port };
    });
  }
}

function invalid(name: string, text: string, reason: string): ClientError {
  return new ClientError(`Invalid value ${text} for configuration ${name}: ${reason}.`);
}
