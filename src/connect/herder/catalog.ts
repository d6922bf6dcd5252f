/** What the herder needs to know about a connector's config: its class, and whether it comes from the operator. */

import { version } from "../../../package.json";
import type { RawConfig } from "../api/settings.ts";
import type { Plugins } from "../plugins/plugins.ts";
import { isPlainRequest } from "../settings/reread-requests.ts";
import type { ConnectorSpec } from "../worker/types.ts";
import type { ConnectorType } from "./herder.ts";

const withoutRequests = (config: RawConfig): RawConfig =>
  Object.fromEntries(Object.entries(config).filter(([name, value]) => !isPlainRequest(name, value)));

export class Catalog {
  readonly #plugins: Pick<Plugins, "connectorOf">;
  readonly #hasExactlyOnceSources: boolean;
  readonly #trusted = new Map<string, RawConfig>();

  constructor(plugins: Pick<Plugins, "connectorOf">, hasExactlyOnceSources: boolean) {
    this.#plugins = plugins;
    this.#hasExactlyOnceSources = hasExactlyOnceSources;
  }

  /**
   * The config comes from a file of the operator. Any change of it through the REST API ends the trust, but for a
   * request for a reading.
   */
  trust(name: string, config: RawConfig): void {
    this.#trusted.set(name, withoutRequests({ ...config, name }));
  }

  specOf(name: string, config: RawConfig): ConnectorSpec {
    return { name, config, isTrusted: Bun.deepEquals(this.#trusted.get(name), withoutRequests(config)) };
  }

  /** The config topic may name a class that this worker does not have. The connector's status says so. */
  describe(config: RawConfig): Promise<{ type: ConnectorType; version: string | null }> {
    return this.#plugins.connectorOf(config).then(
      ({ plugin }) => ({ type: plugin.type, version: plugin.version ?? version }),
      () => ({ type: "unknown", version: null }),
    );
  }

  async isExactlyOnce(config: RawConfig): Promise<boolean> {
    return this.#hasExactlyOnceSources && (await this.describe(config)).type === "source";
  }
}
