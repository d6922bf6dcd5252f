/** An LDAP directory, as the listeners know it. `src/services/ldap/` is loaded only if one is configured. */
import type { ServerCheck } from "../../../client/network/check-directory.ts";
import type { PasswordSource } from "../../../common/security/sasl/plain.ts";

export interface UserDirectory extends PasswordSource {
  /** Whether the listener's PLAIN logins may use it. */
  serves(listener: string): boolean;
  /** Tries the settings at every server, and looks up the user if one is named. */
  check(user: string | null, timeoutMs: number): Promise<ServerCheck[]>;
}
