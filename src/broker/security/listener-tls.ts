/**
 * The current keys and certificates of this node's listeners. Each new connection reads them, so neither a
 * replaced file nor a change through `kafka-configs` needs a restart. A connection to another node uses those of the
 * target listener.
 */

import { messageOf } from "../../../base/message-of.ts";
import type { Cancel, Clock, Disk, Logger, Net, TlsServer } from "../../../base/ports.ts";
import { listenerPrefix } from "../../common/config/security-config.ts";
import { ConfigError } from "../../common/files/config-error.ts";
import { absolutePath } from "../../common/files/paths.ts";
import { principalMapper } from "../../common/security/tls/ssl-principal.ts";
import {
  checkValidity,
  type Expiry,
  expiryOf,
  storesDigest,
  watchStores,
} from "../../common/security/tls/store-watch.ts";
import { forcedSuitesOf } from "../../common/security/tls/tls-names.ts";
import {
  checkKeepsRole,
  checkReplacement,
  checkTrustsItself,
  type ListenerTls,
  serverTlsOf,
} from "../../common/security/tls/tls-settings.ts";
import { listenerConfig } from "../config/listener-config.ts";
import type { LiveConfig } from "../config/live.ts";
import { readNamedFile } from "../config/named-files.ts";
import { asksForLogin } from "../config/sasl.ts";
import type { StaticConfig, StaticGetter } from "../config/static-config.ts";
import { brokerConfigs } from "../config/table.ts";

interface Loaded {
  readonly settings: string;
  /** The digest of the stores. Unchanged files are not parsed again. */
  readonly files: string;
  readonly tls: ListenerTls;
  readonly expiry: Expiry;
}

export interface CertificateStatus extends Expiry {
  readonly listener: string;
  /** The files have changed, and cannot be used. */
  readonly isReloadFailing: boolean;
}

/** `net.checkTls`, if present, tests settings at load time, so that no connection gets keys that TLS rejects. */
interface CertificatePorts {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly logger: Logger;
  readonly net: Pick<Net, "checkTls">;
}

const sslNames = [...brokerConfigs.keys()].filter((name) => name.startsWith("ssl."));

export class ListenerCertificates {
  readonly #config: LiveConfig;
  readonly #ports: CertificatePorts;
  readonly #loaded = new Map<string, Loaded>();
  /** Settings that passed validation before their change was committed. */
  readonly #checked = new Map<string, Loaded>();
  /** Why a listener's last reload failed. */
  readonly #failures = new Map<string, string>();

  /** @throws ConfigError: one sentence for the operator */
  constructor(config: LiveConfig, ports: CertificatePorts) {
    const { logger } = ports;
    this.#config = config;
    this.#ports = ports;
    for (const name of encryptedListeners(config.static)) {
      const get = this.#settingsOf(name);
      const loaded = this.#load(name, get);
      this.#loaded.set(name, loaded);
      const { emptyTrustStore, server } = loaded.tls;
      if (emptyTrustStore !== undefined) {
        const effect = server.clientAuth === "none" ? "does not need it" : "rejects every client certificate";
        logger.warn(`${emptyTrustStore}. Listener ${name} ${effect}`);
      }
      const forced = forcedSuitesOf(get("ssl.cipher.suites"), loaded.tls.server);
      if (forced.length > 0) {
        logger.warn(`ssl.cipher.suites omits ${forced.join(", ")}, but TLS 1.3 cipher suites cannot be disabled`);
      }
    }
    if (this.#loaded.size === 0) return;
    const withoutClientAuth = [...this.#loaded.keys()].filter(
      (name) => !this.#mayRequestCertificate(name, config.texts),
    );
    if (withoutClientAuth.length > 0 && config.get("ssl.client.auth") !== "none") {
      logger.warn(
        `ssl.client.auth applies only to SSL listeners; for ${withoutClientAuth.join(", ")} set listener.name.NAME.ssl.client.auth`,
      );
    }
    config.beforeChange((texts) => this.#check(texts));
    config.onWritten(() => {
      for (const name of this.#loaded.keys()) this.#reload(name);
      this.#checked.clear();
    });
  }

  /** Reloads the stores whose files change, until it is cancelled. */
  watch(): Cancel {
    const intervalMs = this.#config.get("odradek.ssl.reload.interval.ms");
    const cancels = (intervalMs === 0 ? [] : [...this.#loaded]).map(([name, { files }]) =>
      watchStores(this.#ports.clock, intervalMs, files, {
        digest: () => this.#filesOf(this.#settingsOf(name)),
        reload: () => this.#reload(name),
      }),
    );
    return () => {
      for (const cancel of cancels) cancel();
    };
  }

  status(): CertificateStatus[] {
    return [...this.#loaded].map(([listener, { expiry }]) => ({
      listener,
      ...expiry,
      isReloadFailing: this.#failures.has(listener),
    }));
  }

  /** Null for a listener without TLS. @throws ConfigError */
  serving(listener: string): { tls: () => TlsServer; principalOf: (subject: string | null) => string } | null {
    if (!this.#loaded.has(listener)) return null;
    const get = this.#settingsOf(listener);
    const principalOf = principalMapper(get("ssl.principal.mapping.rules"));
    return { tls: () => (this.#loaded.get(listener) as Loaded).tls.server, principalOf };
  }

  /** Wraps `net` so that outgoing connections use this listener's TLS settings. */
  toward(listener: string, net: Net): Net {
    if (!this.#loaded.has(listener)) return net;
    return {
      listen: (address, accept, tls) => net.listen(address, accept, tls),
      connect: (address, events) => net.connect(address, events, (this.#loaded.get(listener) as Loaded).tls.client),
      hostName: () => net.hostName(),
      gssapi: net.gssapi,
      ...(net.ask === undefined ? {} : { ask: (question) => (net.ask as NonNullable<Net["ask"]>)(question) }),
    };
  }

  /** Other stores would let a key in that is no member, and that no lock-out removes. */
  #isPinned(listener: string): boolean {
    return this.#config.get("odradek.certificates.dir") !== "" && this.#isBetweenNodes(listener);
  }

  #textsFor(listener: string): ReadonlyMap<string, string> {
    return this.#isPinned(listener) ? this.#config.static.originals : this.#config.texts;
  }

  #settingsOf(listener: string, texts = this.#textsFor(listener)): StaticGetter {
    const get = listenerConfig(texts, listener);
    if (this.#mayRequestCertificate(listener, texts)) return get;
    return (name) => (name === "ssl.client.auth" ? ("none" as never) : get(name));
  }

  /** As in Apache, a SASL listener requests a client certificate only if its own, prefixed setting says so. */
  #mayRequestCertificate(listener: string, texts: ReadonlyMap<string, string>): boolean {
    return !asksForLogin(this.#config.static, listener) || texts.has(`${listenerPrefix(listener)}ssl.client.auth`);
  }

  #load(name: string, get: StaticGetter): Loaded {
    const [settings, files] = [settingsOf(get), this.#filesOf(get)];
    const tls = serverTlsOf(get, this.#read);
    const { listeners } = this.#config.static;
    if (tls.server.identity === null && listeners.some((each) => each.name === name)) {
      throw new ConfigError(`Listener ${name} has no certificate: set ssl.keystore.location.`);
    }
    if (this.#isBetweenNodes(name)) checkTrustsItself(tls);
    try {
      for (const side of [tls.server, tls.client]) this.#ports.net.checkTls?.(side);
    } catch (error) {
      throw new ConfigError(`The TLS settings of listener ${name} cannot be used: ${messageOf(error)}`);
    }
    return { settings, files, tls, expiry: expiryOf(tls.server) };
  }

  #isBetweenNodes(name: string): boolean {
    const { interBrokerListenerName, controllerListenerNames } = this.#config.static;
    return name === interBrokerListenerName || controllerListenerNames.includes(name);
  }

  readonly #read = (path: string): Uint8Array | null =>
    readNamedFile(this.#ports.disk, absolutePath(path, this.#config.static.workingDirectory));

  #filesOf(get: StaticGetter): string {
    return storesDigest(get, this.#read);
  }

  /**
   * Validates only the listeners whose `ssl.*` settings change, so that a broken store file blocks no other change.
   * @throws ConfigError, which rejects the change and keeps the current settings
   */
  #check(texts: ReadonlyMap<string, string>): void {
    for (const [name, { settings }] of this.#loaded) {
      const get = this.#settingsOf(name, texts);
      if (settingsOf(get) === settings) continue;
      if (this.#isPinned(name)) {
        throw new ConfigError(`With odradek.certificates.dir, listener ${name} takes no dynamic TLS settings.`);
      }
      try {
        this.#checked.set(name, this.#replacement(name, get));
      } catch (error) {
        if (!(error instanceof ConfigError)) throw error;
        throw new ConfigError(`Validation of dynamic config update of SSLFactory failed: ${error.message}`);
      }
    }
  }

  #replacement(name: string, get: StaticGetter): Loaded {
    const next = this.#load(name, get);
    const { tls } = this.#loaded.get(name) as Loaded;
    checkReplacement(tls, next.tls, get);
    if (this.#isBetweenNodes(name) && next.tls.server.clientAuth !== "none") checkKeepsRole(tls, next.tls, "client");
    return next;
  }

  /** Returns false if the listener keeps its previous settings. */
  #reload(name: string): boolean {
    const { logger, clock } = this.#ports;
    const old = this.#loaded.get(name) as Loaded;
    const get = this.#settingsOf(name);
    const isCurrent = ({ settings, files }: Loaded) => settings === settingsOf(get) && files === this.#filesOf(get);
    try {
      if (!isCurrent(old)) {
        const checked = this.#checked.get(name);
        const next = checked !== undefined && isCurrent(checked) ? checked : this.#replacement(name, get);
        if (
          next.settings === old.settings &&
          next.tls.server.identity?.certificates !== old.tls.server.identity?.certificates
        ) {
          checkValidity(next.tls.server, clock.nowMs());
        }
        this.#loaded.set(name, next);
        logger.info(`Listener ${name} reloaded its TLS settings; they apply to new connections`);
      }
      this.#failures.delete(name);
      return true;
    } catch (error) {
      const cause = messageOf(error);
      if (this.#failures.get(name) !== cause) {
        logger.error(`Listener ${name} failed to reload its TLS settings and keeps the previous ones: ${cause}`);
      }
      this.#failures.set(name, cause);
      return false;
    }
  }
}

const settingsOf = (get: StaticGetter): string => JSON.stringify(sslNames.map((name) => get(name as "ssl.protocol")));

/** The TLS listeners of this node, and those that it connects to on other nodes. */
function encryptedListeners(config: StaticConfig): ReadonlySet<string> {
  const { listeners, interBrokerListenerName, controllerListenerNames, securityProtocols } = config;
  const names = [...listeners.map(({ name }) => name), interBrokerListenerName, ...controllerListenerNames.slice(0, 1)];
  return new Set(names.filter((name) => securityProtocols.get(name)?.endsWith("SSL")));
}
