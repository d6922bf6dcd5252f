/**
 * The client in an Envelope: Kafka's DefaultPrincipalData, with the groups of its token in a tagged field, which Apache
 * Kafka skips.
 */
import { DecodeError } from "../../../protocol/bytes/decode-error.ts";
import { Reader } from "../../../protocol/bytes/reader.ts";
import { Writer } from "../../../protocol/bytes/writer.ts";
import { DefaultPrincipalData } from "../../../protocol/generated/records/principal/default-principal-data.ts";
import { type AuthMethod, principalOf, type TokenGroups } from "../../../protocol/principals.ts";

const VERSION = 0;

export interface ForwardedPrincipal {
  readonly principal: string;
  readonly tokenGroups?: TokenGroups | undefined;
  readonly authMethod?: AuthMethod;
}

export function principalBytes({ principal, tokenGroups, authMethod }: ForwardedPrincipal): Uint8Array {
  const { principalType, principalName } = principalOf(principal);
  const to = new Writer(64);
  to.int16(VERSION);
  const tokenAuthenticated = authMethod === "delegationToken";
  DefaultPrincipalData.write(
    to,
    { type: principalType, name: principalName, tokenAuthenticated, tokenGroups },
    VERSION,
  );
  return to.finishBytes();
}

/** The forwarding broker authenticated the client, whatever the security of its own listener. @throws DecodeError */
export function readPrincipal(bytes: Uint8Array | null): ForwardedPrincipal {
  const from = new Reader(bytes ?? new Uint8Array(0));
  const version = from.int16();
  if (version !== VERSION) throw new DecodeError(`unknown version ${version} of a principal`);
  const { type, name, tokenAuthenticated, tokenGroups } = DefaultPrincipalData.read(from, version);
  const authMethod = tokenAuthenticated ? "delegationToken" : "credentials";
  return { principal: `${type}:${name}`, authMethod, ...(tokenGroups && { tokenGroups }) };
}
