/** Reads the variables of the other services' images, which follow one scheme: a prefix, then the setting's name. */
import type { Environment } from "../../../common/config/sources.ts";
import { namePattern } from "../../../common/config/spelling.ts";
import { ConfigError } from "../../../common/files/config-error.ts";
import { parsePropertyValue } from "../../../common/files/properties.ts";
import { settingName } from "../variables.ts";

/** A variable, and the setting that it stands for. */
export interface Given {
  readonly variable: string;
  readonly name: string;
  readonly value: string;
}

const serviceLink = namePattern("*_SERVICE_HOST *_SERVICE_PORT* *_PORT_*_TCP* *_PORT_*_UDP*");

/** An empty value turns these off. Any other empty variable counts as unset. */
const meaningfulIfEmpty = namePattern("*_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM CONNECT_ADMIN_LISTENERS");

/** Those that are set, without the ones that Kubernetes sets for each service of a namespace. */
export function ownVariables(environment: Environment): Map<string, string> {
  const own = new Map<string, string>();
  for (const [name, value] of Object.entries(environment)) {
    if (value === undefined || (value === "" && !meaningfulIfEmpty.test(name))) continue;
    if (!serviceLink.test(name) && !value.startsWith("tcp://")) own.set(name, value);
  }
  return own;
}

/** Values are unescaped, because the images write them into a properties file. @throws ConfigError */
export function withPrefix(environment: Environment, prefix: string): Given[] {
  return [...ownVariables(environment)]
    .filter(([variable]) => variable.startsWith(prefix))
    .map(([variable, text]) => ({
      variable,
      name: settingName(variable.slice(prefix.length)),
      value: parsePropertyValue(variable, text).trim(),
    }));
}

/** Whether the value of a switch asks for nothing. */
export const isOff = (value: string): boolean => /^(false|no|none|0|)$/i.test(value);

/** These only report to Confluent Control Center. Any other interceptor may change records, so it cannot be ignored. */
export const MONITORING_INTERCEPTOR = /^io\.confluent\.monitoring\.clients\.interceptor\.\w+$/;

export function unsupportedSecurity(variable: string, reason: string): ConfigError {
  return new ConfigError(`${variable} is not supported: ${reason}. Refusing to start, because it affects security.`);
}

/** One warning for all of them, or none. */
export function withoutEffect(variables: readonly string[]): string[] {
  return variables.length === 0 ? [] : [`These variables have no effect: ${variables.toSorted().join(", ")}.`];
}

/**
 * Accepted in the Host header: a Compose service's name, which has no dot, and names in the private domains of Docker
 * and Kubernetes. A web page cannot register such a name and point it at the server.
 */
export const PRIVATE_HOST_NAMES = /^[\w-]+$|\.(internal|local|localhost|svc)$/;
