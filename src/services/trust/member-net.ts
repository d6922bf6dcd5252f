/**
 * The node's network, on which every connection that uses the node's own key accepts exactly the present members. The
 * trust store's file says the same, but it is reloaded later, cannot change on a full disk, and closes no connection.
 */
import type { Link, Net, TlsSettings } from "../../../base/ports.ts";
import { fingerprintOf } from "./identity.ts";
import type { LocalTrust, MemberTrust } from "./local-trust.ts";

export class MemberNet implements Net {
  readonly #net: Net;
  readonly #local: LocalTrust;
  readonly #ownFingerprint: string;
  /** The TLS library keeps one context for each object of settings, with the sessions that can be resumed. */
  readonly #restricted = new WeakMap<TlsSettings, { readonly members: MemberTrust; readonly tls: TlsSettings }>();
  readonly #links = new Set<WeakRef<Link>>();

  constructor(net: Net, local: LocalTrust) {
    this.#net = net;
    this.#local = local;
    this.#ownFingerprint = fingerprintOf(local.identity.certificate);
    this.gssapi = net.gssapi;
  }

  readonly gssapi: Net["gssapi"];
  readonly hostName: Net["hostName"] = () => this.#net.hostName();
  readonly expect: NonNullable<Net["expect"]> = (host) => this.#net.expect?.(host);
  readonly checkTls: NonNullable<Net["checkTls"]> = (tls) => this.#net.checkTls?.(tls);
  readonly ask: NonNullable<Net["ask"]> = (question) =>
    this.#net.ask?.(question) ?? Promise.reject(new Error("This network has no HTTP."));

  readonly listen: Net["listen"] = (address, accept, tls) => {
    if (tls === undefined) return this.#net.listen(address, accept);
    const watching: typeof accept = (link) => accept(this.#watched(link, tls()));
    return this.#net.listen(address, watching, () => this.#restrict(tls()));
  };

  readonly connect: Net["connect"] = (address, events, tls) =>
    tls === undefined
      ? this.#net.connect(address, events)
      : this.#watched(this.#net.connect(address, events, this.#restrict(tls)), tls);

  /** Closes the connections from and to keys that are no members any more. */
  closeLockedOut(): void {
    for (const reference of this.#links) {
      const link = reference.deref();
      const subject = link?.tls?.subject ?? null;
      if (link !== undefined && (subject === null || this.#local.members.subjects.has(subject))) continue;
      this.#links.delete(reference);
      link?.destroy();
    }
  }

  #watched(link: Link, tls: TlsSettings): Link {
    if (this.#restrict(tls) !== tls) this.#links.add(new WeakRef(link));
    return link;
  }

  #restrict<Tls extends TlsSettings>(tls: Tls): Tls {
    const { members } = this.#local;
    const known = this.#restricted.get(tls);
    if (known?.members === members) return known.tls as Tls;
    const usesOwnKey = tls.identity !== null && fingerprintOf(tls.identity.certificates) === this.#ownFingerprint;
    // It reads the members again, because they may change during a handshake.
    const isTrustedChain: MemberTrust["isTrustedChain"] = (...chain) => this.#local.members.isTrustedChain(...chain);
    const restricted = usesOwnKey ? { ...tls, trusted: members.trusted, isTrustedChain } : tls;
    this.#restricted.set(tls, { members, tls: restricted });
    return restricted;
  }
}
