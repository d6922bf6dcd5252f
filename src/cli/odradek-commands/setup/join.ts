/** odradek join: sets up a further node, with a token of `odradek invite`. */

import { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { readStoredMetadata } from "../../../broker/identity/repair/metadata-files.ts";
import { formatAddress } from "../../../client/errors.ts";
import { decodeText } from "../../../common/files/encoding.ts";
import type { JoinApplication } from "../../../services/trust/admission.ts";
import type { KeyAndCertificate } from "../../../services/trust/identity.ts";
import { JoinClient } from "../../../services/trust/join-client.ts";
import { LocalTrust, readIdentity, readState } from "../../../services/trust/local-trust.ts";
import type { TrustMember } from "../../../services/trust/state.ts";
import { type JoinToken, parseToken } from "../../../services/trust/token.ts";
import type { ToolContext } from "../../frame/context.ts";
import { directoryAt, indexesOf, nodeCountOf } from "../../frame/machine-nodes.ts";
import { CommandFailed, type Tool, ToolError, tool } from "../../frame/tool.ts";
import { readingFiles, readNodeSettings, whileDirectoriesLocked } from "../controllers/node-files.ts";
import { checkSettingsAndFiles, dataIn, whileListening } from "./checks.ts";
import { activate, finishedNode, formatData, writeNewIdentity, writeProperties } from "./install.ts";
import { checkDisksKept, furtherDirectoryIds } from "./kept-disks.ts";
import { hasTieredStorage, layoutOf, type NodeLayout, setupOptions } from "./layout.ts";
import { adaptedToNat } from "./nat.ts";
import { checkService } from "./service.ts";

export const command: Tool = tool({
  operands: "TOKEN",
  options: {
    ...setupOptions,
    "token-file": { value: "file", help: "Read the token from this file, so that no list of processes shows it." },
  },
  async run(options, context) {
    const cluster = new JoinClient(context.io.ports, tokenOf(context, options["token-file"]));
    const layout = await layoutOf(options, context);
    checkService(layout);
    const finished = finishedNode(context, layout);
    if (finished !== null) await checkFinished(context, layout, cluster, finished);
    const { member, state } = finished ?? (await setUp(context, await adaptedToNat(context, layout), cluster));
    context.print(`Node ${member?.id} of cluster ${state.clusterId} is set up, with ${layout.propertiesFile}.`);
    await activate(context, layout);
    if (state.members.length === 2) context.print("Two nodes survive no failure yet. Invite a third.");
    if (state.members.length === 3) {
      context.print(
        "The quorum and the internal topics grow by themselves. For topics with one replica, run: odradek cluster grow",
      );
    }
  },
});

function tokenOf(context: ToolContext, file: string | undefined): JoinToken {
  if ((file === undefined) === (context.operands.length === 0)) {
    throw new ToolError("Give either a token or --token-file. To get one, run odradek invite on a node.");
  }
  const token = parseToken(file === undefined ? context.operands.join("") : context.parseFile(file, decodeText));
  if (token === null)
    throw new ToolError("This is not a whole token. Copy all of the word that odradek invite printed.");
  return token;
}

const startAfresh = ({ configDir }: NodeLayout): string =>
  `To join as a new or replacing node, stop this one, and move ${configDir} away.`;

/** A repeated command must not report success for a node that cannot run, or is of another cluster. */
async function checkFinished(context: ToolContext, layout: NodeLayout, cluster: JoinClient, local: LocalTrust) {
  const config = readNodeSettings(context, layout.propertiesFile);
  const setUpAs = `This machine is set up as node ${config.nodeId} of cluster ${local.state.clusterId}`;
  const directories = indexesOf(nodeCountOf(config)).map((index) => directoryAt(config.metadataLogDir, index));
  const empty = directories.find((path) => dataIn(context, path) === null);
  if (empty !== undefined) {
    const remedy = `If its disk is not mounted, mount it. ${startAfresh(layout)}`;
    throw new CommandFailed(`${setUpAs}, but ${empty} is empty. ${remedy}`);
  }
  if ((await cluster.stateFor(local.identity)) === null) {
    throw new CommandFailed(`${setUpAs}, and the token's nodes are down or reject its key. ${startAfresh(layout)}`);
  }
}

async function setUp(context: ToolContext, layout: NodeLayout, cluster: JoinClient): Promise<LocalTrust> {
  const { certificatesDir, dataDir, host, port } = layout;
  checkSettingsAndFiles(context, layout);
  const work = async (nonce: string): Promise<LocalTrust> => {
    const found = dataIn(context, dataDir);
    if (found !== null) {
      const { image } = readingFiles(() => readStoredMetadata(context.io.ports.disk, dataDir));
      checkDisksKept(context, layout, { nodeId: found.nodeId, directory: dataDir, image, isReplacement: true });
    }
    const data = found && { clusterId: found.clusterId, nodeId: found.nodeId };
    const [release, { nodes }] = [context.io.version, layout];
    const stored = { data, furtherDirectories: furtherDirectoryIds(context, layout) };
    const application = { release, host, port, nodes, ...stored, hasTieredStorage: hasTieredStorage(layout) };
    const local = await enrol(context, layout, cluster, application, nonce);
    const member = local.member as TrustMember;
    if (member.host !== host || member.port !== port) {
      throw new CommandFailed(`An earlier run has joined as ${formatAddress(member)}. Give that --host and --port.`);
    }
    if (data !== null && (data.clusterId !== local.state.clusterId || data.nodeId !== member.id)) {
      throw new CommandFailed(`${dataDir} does not belong to node ${member.id}, whose key is in ${certificatesDir}.`);
    }
    await local.save();
    if (data === null) await formatData(context, layout, local, false);
    await writeProperties(context, layout, local);
    return local;
  };
  return whileDirectoriesLocked(context, [dataDir], "its node", () => whileListening(context, layout, work));
}

/** The key is on disk before the token is used. After a kill, that key shows that the machine has been admitted. */
async function enrol(
  context: ToolContext,
  layout: NodeLayout,
  cluster: JoinClient,
  application: Omit<JoinApplication, "secret">,
  nonce: string,
): Promise<LocalTrust> {
  const { certificatesDir, host } = layout;
  const earlier = readIdentity(certificatesDir);
  const admitted = earlier && (await cluster.stateFor(earlier));
  if (earlier !== null && admitted !== null) return new LocalTrust(certificatesDir, earlier, admitted);
  if (readState(certificatesDir) !== null) {
    const problem = `${certificatesDir} has a node's key, and the token's nodes are down or reject it.`;
    throw new CommandFailed(`${problem} ${startAfresh(layout)}`);
  }
  await cluster.check(application, nonce);
  const identity = earlier !== null && isFor(earlier, host) ? earlier : await writeNewIdentity(context, layout);
  return new LocalTrust(certificatesDir, identity, await cluster.join(application, identity));
}

function isFor({ certificate }: KeyAndCertificate, host: string): boolean {
  const parsed = new X509Certificate(certificate);
  return (isIP(host) ? parsed.checkIP(host) : parsed.checkHost(host)) !== undefined;
}
