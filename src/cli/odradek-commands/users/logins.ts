/** Gives a user a new password, and prints or writes the settings with which its application connects. */

import { accessSync, constants, lstatSync, statSync } from "node:fs";
import { lchown, rename, rm } from "node:fs/promises";
import { dirname } from "node:path";
import type { ScramCredentialUpsertion } from "../../../../protocol/generated/alter-user-scram-credentials.ts";
import { describeCluster } from "../../../client/admin/cluster.ts";
import { changeCredentials } from "../../../client/admin/scram.ts";
import type { Client } from "../../../client/client.ts";
import { formatAddress } from "../../../client/errors.ts";
import { formatProperties, parseProperties } from "../../../common/files/properties.ts";
import type { ScramName } from "../../../common/security/sasl/scram.ts";
import { httpPortsOf, managesTrust, sendTrustCommand } from "../../../services/trust/client.ts";
import { PRIVATE_MODE, writeWithMode } from "../../../services/trust/files.ts";
import type { ToolContext } from "../../frame/context.ts";
import { ToolError } from "../../frame/tool.ts";
import { newPassword } from "../setup/passwords.ts";
import { MECHANISM } from "../setup/properties.ts";
import { type ClientEndpoint, clientSettings } from "./client-settings.ts";

export interface NewLogin {
  readonly user: string;
  readonly prefix: string | undefined;
  readonly mechanism?: ScramName;
  readonly iterations?: number;
}

interface LoginOutput {
  readonly json: boolean;
  readonly output: string | undefined;
}

/** Only an earlier file of the same user is replaced. @throws ToolError */
export function checkOutput({ output }: LoginOutput, user: string, context: ToolContext): void {
  if (output === undefined) return;
  try {
    accessSync(dirname(context.path(output)), constants.W_OK);
  } catch {
    throw new ToolError(`The directory of ${output} does not exist, or this user cannot write to it.`);
  }
  if (context.io.ports.disk.info(context.path(output)) === null) return;
  if (statSync(context.path(output)).isFile() && context.readFile(output).includes(`username="${user}"`)) return;
  throw new ToolError(`${output} exists, and is not the file of ${user}. Choose another --output.`);
}

/** After a cancelled rotation, only the file that was replaced has a valid password. */
export async function keepEarlierFile(to: LoginOutput, user: string, context: ToolContext): Promise<void> {
  if (to.output === undefined || context.io.ports.disk.info(context.path(to.output)) === null) return;
  const output = `${to.output}.old`;
  for (const each of [to, { ...to, output }]) checkOutput(each, user, context);
  await writeLike(context.path(to.output), context.path(output), context.readFile(to.output).toString());
  context.printError(`The earlier settings are in ${output}.`);
}

export async function issueLogin(
  client: Client,
  login: NewLogin,
  to: LoginOutput,
  context: ToolContext,
  storeCredential = (credential: ScramCredentialUpsertion) => changeCredentials(client, { upsertions: [credential] }),
): Promise<void> {
  const { user, prefix, mechanism = MECHANISM, iterations } = login;
  checkOutput(to, user, context);
  const endpoint = await clientEndpoint(client, context);
  const { password, credential } = newPassword(user, client.ports.random, mechanism, iterations);
  const settings = clientSettings({ ...endpoint, user, password, mechanism, prefix });
  const store = (): Promise<void> => storeCredential(credential);
  const { servers, ca } = endpoint;
  if (to.output !== undefined) {
    await writeAround(
      context.path(to.output),
      `${settings.java}\n${addedLines(to.output, settings.java, context)}`,
      store,
    );
    if (to.json) return context.printJson({ user, servers, file: to.output });
    return context.print(`Wrote the settings of ${user} to ${to.output}. It has the password, so keep it secret.`);
  }
  await store();
  if (to.json) return context.printJson({ user, password, servers, ca, ...settings });
  context.print(`The password of ${user} is ${password}   (shown only now)`);
  if (ca !== null) context.print("kafkajs and librdkafka also need the cluster's CA: odradek trust ca > ca.pem");
  context.print(`\n// kafkajs and odradek/client\n${settings.kafkajs}`);
  context.print(`\n# Java, and --command-config\n${settings.java}`);
  context.print(`\n# librdkafka: kcat, Python, Go, .NET\n${settings.librdkafka}`);
}

/** The settings that the user has added to the file that is replaced. A former CA is not among them. */
function addedLines(output: string, generated: string, context: ToolContext): string {
  if (context.io.ports.disk.info(context.path(output)) === null) return "";
  const names = new Map(parseProperties(Buffer.from(generated)));
  const earlier = context.readProperties(output);
  const isStoreGenerated = [names, earlier].some((each) => each.has("ssl.truststore.certificates"));
  const added = [...earlier].filter(
    ([name]) => !names.has(name) && !(isStoreGenerated && /ssl\.truststore\./.test(name)),
  );
  return added.length === 0 ? "" : formatProperties(added);
}

/** Root gives the file the owner of `model`, and its group's right to read, so that the application can still use it. */
async function writeLike(model: string, path: string, text: string): Promise<void> {
  const earlier = process.getuid?.() === 0 ? lstatSync(model, { throwIfNoEntry: false }) : undefined;
  await writeWithMode(path, text, PRIVATE_MODE | (earlier?.isFile() ? earlier.mode & constants.S_IRGRP : 0));
  if (earlier !== undefined) await lchown(path, earlier.uid, earlier.gid);
}

/** The password changes only if the file can be written, and the file only if the password has changed. */
export async function writeAround(path: string, text: string, store: () => Promise<void>): Promise<void> {
  const pending = `${path}.${process.pid}`;
  try {
    await writeLike(path, pending, text);
    await store();
    await rename(pending, path);
  } finally {
    await rm(pending, { force: true });
  }
}

/** In a cluster that was made by hand, applications are taken to use the listener that this command uses. */
export async function clientEndpoint(client: Client, context: ToolContext): Promise<ClientEndpoint> {
  if (await managesTrust(client)) {
    const report = await sendTrustCommand(client, { action: "describe" });
    const { cas, clientsUseCa } = report;
    const nodes = report.nodes.filter(({ state }) => state !== "not registered");
    const servers = nodes.map(({ address }) => address);
    const httpPorts = await httpPortsOf(client, report);
    const urls = nodes.flatMap(({ id, address }) =>
      httpPorts.get(id) ? `https://${address.replace(/\d+$/, `${httpPorts.get(id)}`)}` : [],
    );
    const ca = clientsUseCa ? cas.join("") : null;
    return { servers, registryUrls: [...new Set(urls)], usesTls: true, hasOwnCa: clientsUseCa, ca };
  }
  const { texts } = context.clientProperties(context.connection);
  if (texts.get("sasl.mechanism") !== MECHANISM) {
    context.warn(`These settings need a listener with ${MECHANISM}. Check their addresses and security.protocol.`);
  }
  const usesTls = /SSL$/i.test(texts.get("security.protocol") ?? "");
  const hasOwnCa = usesTls && ["location", "certificates"].some((name) => texts.has(`ssl.truststore.${name}`));
  const servers = (await describeCluster(client)).nodes.map(formatAddress);
  return { servers, registryUrls: [], usesTls, hasOwnCa, ca: null };
}
