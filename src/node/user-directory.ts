/** Gives a broker its LDAP directory, and the API through which `odradek doctor` tests it. */

import type { Ports } from "../../base/ports.ts";
import { CheckDirectory, type CheckDirectoryResponse } from "../../protocol/own/messages/check-directory.ts";
import { type AnyApi, ownApi } from "../broker/apis/handler/api.ts";
import type { Services } from "../broker/apis/handler/services.ts";
import { onCluster } from "../broker/apis/security/access.ts";
import type { LdapSettings } from "../broker/config/ldap.ts";
import { readNamedFile } from "../broker/config/named-files.ts";
import type { StaticConfig } from "../broker/config/static-config.ts";
import { absolutePath } from "../common/files/paths.ts";
import { LdapDirectory } from "../services/ldap/directory.ts";
import { type LdapTlsFiles, tlsFilesOf } from "../services/ldap/tls-files.ts";

/** Sends no request. @throws ConfigError */
export function openDirectory(
  settings: LdapSettings,
  { workingDirectory }: StaticConfig,
  { clock, disk }: Pick<Ports, "clock" | "disk">,
  image: Services["image"],
): LdapDirectory {
  const readTlsFiles = (): LdapTlsFiles =>
    tlsFilesOf(settings, (path) => readNamedFile(disk, absolutePath(path, workingDirectory)));
  return new LdapDirectory({ settings, clock, readTlsFiles, image });
}

/** Also returns `apis` with that of the check. @throws ConfigError */
export function serveDirectory(
  settings: LdapSettings,
  { config, image }: Pick<Services, "config" | "image">,
  { clock, disk, logger }: Ports,
  apis: ReadonlyMap<number, AnyApi>,
): { readonly directory: LdapDirectory; readonly apis: ReadonlyMap<number, AnyApi> } {
  const directory = openDirectory(settings, config.static, { clock, disk }, image);
  if (!settings.usesStartTls && settings.urls.some((url) => url.startsWith("ldap:")))
    logger.warn("odradek.ldap.start.tls is false: users' passwords reach the directory in the clear");
  const check = ownApi({
    message: CheckDirectory,
    access: [onCluster("ALTER")], // it shows any user's groups
    errorResponse: (_, errorCode): CheckDirectoryResponse => ({ errorCode, servers: [] }),
    handle: async (_, { user, timeoutMs }): Promise<CheckDirectoryResponse> => ({
      errorCode: 0,
      servers: await directory.check(user, Math.max(1, timeoutMs)),
    }),
  });
  return { directory, apis: new Map<number, AnyApi>([...apis, [CheckDirectory.key, check]]) };
}
