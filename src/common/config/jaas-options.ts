/** Finds the options of a JAAS entry that a login or a listener would drop. */

import { shownKey } from "../files/shown-key.ts";
import { type JaasEntry, parseJaas } from "./jaas.ts";
import { PLAIN_MODULE } from "./login-modules.ts";
import { MSK_IAM_MECHANISM, usesMskIam } from "./msk-iam.ts";

/** The options that a login reads. */
const used: readonly (readonly [mechanism: RegExp, options: RegExp])[] = [
  [/^PLAIN$/, /^(username|password)$/],
  [/^SCRAM-/, /^(username|password|tokenauth)$/],
  [/^OAUTHBEARER$/, /^(clientId|clientSecret|scope|extension_.*|unsecured(Login|Validator).*)$/s],
  [/^AWS_MSK_IAM$/, /^(awsProfileName|awsRoleArn)$/],
  [/^GSSAPI$/, /^(principal|useKeyTab|keyTab|useTicketCache|ticketCache|serviceName)$/],
];

/** Common in shared files, and without an effect on who logs in, or how. */
const harmless =
  /^(debug|serviceName|user_.*|storeKey|doNotPrompt|refreshKrb5Config|renewTGT|renewTicket|client|isInitiator)$/s;

/** A sentence that names them and no value; null if there are none, or if the login itself reports a problem. */
export function droppedJaasOptions(properties: ReadonlyMap<string, string>): string | null {
  const named = properties.get("sasl.mechanism")?.trim().toUpperCase() ?? "GSSAPI";
  const mechanism = usesMskIam(properties) ? MSK_IAM_MECHANISM : named;
  const known = used.find(([name]) => name.test(mechanism))?.[1];
  if (known === undefined || !/^\s*SASL/i.test(properties.get("security.protocol") ?? "")) return null;
  let names: string[];
  try {
    const { module, options } = parseJaas(properties.get("sasl.jaas.config") ?? "");
    if (!properties.has("sasl.mechanism") && !module.endsWith(".Krb5LoginModule")) return null;
    names = [...options.keys()];
  } catch {
    return null;
  }
  const dropped = names.filter((name) => !known.test(name) && !harmless.test(name));
  if (dropped.length === 0) return null;
  return `sasl.jaas.config has options that a ${mechanism} login does not use: ${listed(dropped)}.`;
}

/**
 * As `droppedJaasOptions`, for the entry of a listener in the setting `name`. A JAAS file gives each mechanism the
 * section's `username` and `password`. Only PLAIN's module lists users.
 */
export function droppedListenerOptions(name: string, mechanism: string, { module, options }: JaasEntry): string | null {
  const known = used.find(([each]) => each.test(mechanism))?.[1];
  const isUsed = (option: string): boolean => {
    if (option.startsWith("user_")) return module === PLAIN_MODULE;
    if (option === "tokenauth") return false; // a node does not log in with a delegation token
    return option === "username" || option === "password" || known?.test(option) === true || harmless.test(option);
  };
  const dropped = [...options.keys()].filter((option) => !isUsed(option));
  return dropped.length === 0
    ? null
    : `Ignoring options of ${name} that ${mechanism} does not use: ${listed(dropped)}.`;
}

const listed = (names: readonly string[]): string => names.slice(0, 5).map(shownKey).join(", ");
