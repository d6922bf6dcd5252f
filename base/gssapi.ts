/**
 * Calls into a GSSAPI library (RFC 2743), for Kerberos. They are stateless: a security context travels with each call
 * in its exported form, so an abandoned exchange leaves nothing to release.
 */

export interface KerberosIdentity {
  /** Null: the default principal of the ticket cache. */
  readonly principal: string | null;
  readonly source: "keytab" | "ticketCache";
  /** Absolute; null for the library's default. */
  readonly path: string | null;
  /** The krb5.conf to use in place of the library's default. The first call of a process decides. */
  readonly configFile: string | null;
}

/** `check` tests that the keytab has a key of the principal. Only `initiate` contacts the KDC. */
export type GssCall = { readonly identity: KerberosIdentity } & (
  | { readonly type: "check" }
  | { readonly type: "accept"; readonly token: Uint8Array }
  /** `target` is SERVICE@HOST. The first call has no context and an empty token. */
  | {
      readonly type: "initiate";
      readonly target: string;
      readonly context: Uint8Array | null;
      readonly token: Uint8Array;
    }
  | { readonly type: "wrap" | "unwrap"; readonly context: Uint8Array; readonly token: Uint8Array }
);

export interface GssResult {
  readonly token: Uint8Array;
  /** Contains session keys. */
  readonly context: Uint8Array;
  /** Of `accept`: the client's principal. */
  readonly peer: string;
  /** Of `check` and `accept`; empty if krb5.conf names none. */
  readonly defaultRealm: string;
}

/** Rejects with the library's description of the failure. */
export type Gssapi = (call: GssCall) => Promise<GssResult>;
