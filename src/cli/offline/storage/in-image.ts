/** `format` under a script of the container image, where the variables decide how a directory is formatted. */
import { absolutePath } from "../../../common/files/paths.ts";
import { parseProperties } from "../../../common/files/properties.ts";
import { scramArgument } from "../../container/bitnami.ts";
import type { Container } from "../../container/environment.ts";
import type { ContainerHost } from "../../container/host.ts";
import { containerOf } from "../../container/image-command.ts";
import { isWritten } from "../../container/written-config.ts";
import type { FormatOptions } from "./arguments.ts";

/**
 * For `kafka-storage format --ignore-formatted` on a written file. Scripts pass it a new random id at every start. In
 * the other images that does no harm: their own scripts have formatted before, as the variables say, and old releases
 * do not compare the id of a formatted directory.
 */
export function withVariables(options: FormatOptions, host: ContainerHost): FormatOptions {
  if (!options["ignore-formatted"] || !isWritten(host, absolutePath(options.config, host.workingDirectory)))
    return options;
  const container = containerOf(host);
  const hasVoters = options.standalone || options["no-initial-controllers"];
  return {
    ...options,
    "cluster-id": storedClusterId(container, host) ?? container.clusterId ?? options["cluster-id"],
    "add-scram": [...container.scramUsers.map(scramArgument), ...options["add-scram"]],
    "initial-controllers":
      options["initial-controllers"] ?? (hasVoters ? undefined : (container.initialControllers ?? undefined)),
  };
}

function storedClusterId({ overrides }: Container, host: ContainerHost): string | undefined {
  const settings = new Map(overrides);
  const directories = settings.get("metadata.log.dir") ?? settings.get("log.dirs") ?? settings.get("log.dir") ?? "";
  const path = absolutePath(`${directories.split(",")[0]?.trim()}/meta.properties`, host.workingDirectory);
  return host.disk.info(path) === null ? undefined : parseProperties(host.readFile(path)).get("cluster.id");
}
