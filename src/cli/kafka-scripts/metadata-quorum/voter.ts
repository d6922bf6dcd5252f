/** What `add-controller` reads from the new controller's properties file and metadata directory. */
import { join } from "node:path";
import type { AddRaftVoterRequest, Listener } from "../../../../protocol/generated/add-raft-voter.ts";
import { ClientProperties } from "../../../client/properties.ts";
import type { ToolContext } from "../../frame/context.ts";
import { ToolError } from "../../frame/tool.ts";

export function readVoter(
  context: ToolContext,
  file: string,
): Pick<AddRaftVoterRequest, "voterId" | "voterDirectoryId" | "listeners"> {
  const properties = new ClientProperties(context.readProperties(file));
  const lacks = (what: string) =>
    new ToolError(`${file} has no ${what}; give the properties file of the new controller.`);
  const voterId = properties.int("node.id", -1);
  if (voterId < 0) throw lacks("node.id");
  if (!properties.list("process.roles").includes("controller")) throw lacks("controller in process.roles");
  const directory = properties.string("metadata.log.dir") ?? properties.list("log.dirs")[0];
  if (directory === undefined) throw lacks("metadata.log.dir or log.dirs");
  const voterDirectoryId = context.readProperties(join(directory, "meta.properties")).get("directory.id");
  if (voterDirectoryId === undefined)
    throw new ToolError(`meta.properties in ${directory} has no directory.id; format it first.`);
  const names = properties.list("controller.listener.names");
  if (names.length === 0) throw lacks("controller.listener.names");
  const known = [...properties.list("advertised.listeners"), ...properties.list("listeners")].map(parseListener);
  const listeners = names.map((name) => {
    const listener = known.find((each) => each.name === name.toUpperCase());
    if (listener === undefined) throw lacks(`listener named ${name}`);
    return listener;
  });
  return { voterId, voterDirectoryId, listeners };
}

function parseListener(text: string): Listener {
  const [, name, host, port] = /^(.+):\/\/\[?([\w.%:-]*)\]?:(\d{1,5})$/.exec(text) ?? [];
  if (name === undefined || Number(port) > 65_535)
    throw new ToolError(`Invalid listener ${text}: expected NAME://host:port.`);
  return { name: name.toUpperCase(), host: host || "localhost", port: Number(port) };
}
