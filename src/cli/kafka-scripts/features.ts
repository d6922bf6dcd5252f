/** kafka-features: describes, upgrades, downgrades and disables the feature levels of a cluster. */

import { compareText } from "../../../base/compare-text.ts";
import { UpdateFeatures } from "../../../protocol/generated/update-features.ts";
import { defaultFeatureLevel, features, METADATA_VERSION } from "../../broker/metadata/features.ts";
import { apiVersionsOf, askController, findNode } from "../../client/admin/cluster.ts";
import { failureOf } from "../../client/errors.ts";
import type { ConnectionValues, ToolContext } from "../frame/context.ts";
import { duplicatesOf } from "../frame/text.ts";
import {
  CommandFailed,
  connectionOptions,
  controllerOption,
  jsonOption,
  type OptionSpecs,
  type OptionValues,
  ToolError,
  type ToolGroup,
  tool,
} from "../frame/tool.ts";
import {
  featureDependencies,
  nameOfLevel,
  parseFeatureLevels,
  releaseLevel,
  versionMapping,
} from "../offline/storage/features.ts";
import { inNameOrder } from "./common/java.ts";

type Operation = "upgrade" | "downgrade" | "disable";

const common = { ...connectionOptions, ...controllerOption } as const;
const dryRun = { "dry-run": { help: "Validate the change without making it." } } as const;
const unsafe = { unsafe: { help: "Allow a downgrade that loses metadata." } } as const;
const levelOptions = {
  feature: { value: "name=level", repeatable: true, help: "A feature and its new level." },
  "release-version": {
    value: "version",
    conflicts: ["feature", "metadata"],
    help: "Set all features as in this release.",
  },
  metadata: { value: "version", help: "The new metadata.version. Deprecated." },
} as const satisfies OptionSpecs;

const upgradeTypes = { upgrade: 1, safeDowngrade: 2, unsafeDowngrade: 3 } as const;

/** The functions shared with the storage command reject an argument with a plain Error. */
function orToolError<T>(parse: () => T): T {
  try {
    return parse();
  } catch (cause) {
    throw new ToolError((cause as Error).message, { cause });
  }
}

const describe = tool({
  summary: "Show the supported and the finalized level of each feature.",
  options: { ...common, "node-id": { value: "id", type: "int", help: "The node to ask." }, ...jsonOption() },
  async run(options, context) {
    const nodeId = options["node-id"];
    if (nodeId !== undefined && nodeId < 0) throw new ToolError("--node-id must not be negative.");
    const client = await context.connect(options);
    const response = await client.retry(async () => apiVersionsOf(client, await findNode(client, nodeId)));
    const epoch = response.finalizedFeaturesEpoch < 0 ? null : response.finalizedFeaturesEpoch;
    const rows = response.supportedFeatures
      .map((feature) => ({
        ...feature,
        finalizedLevel: response.finalizedFeatures.find(({ name }) => name === feature.name)?.maxVersionLevel ?? 0,
      }))
      .sort((left, right) => compareText(left.name, right.name));
    if (options.json) return context.printJson({ epoch, features: rows });
    for (const { name, minVersion, maxVersion, finalizedLevel } of rows) {
      const levelColumn = (value: number): string =>
        (name === METADATA_VERSION ? (nameOfLevel(value) ?? `UNKNOWN ${value}`) : `${value}`).padEnd(15);
      const supported = `SupportedMinVersion: ${levelColumn(minVersion)}  SupportedMaxVersion: ${levelColumn(maxVersion)}`;
      context.print(
        `Feature: ${name.padEnd(40)}  ${supported}  FinalizedVersionLevel: ${levelColumn(finalizedLevel)}  Epoch: ${epoch ?? "-"}`,
      );
    }
  },
});

function wantedLevels(
  operation: Operation,
  options: OptionValues<typeof levelOptions>,
  context: ToolContext,
): [string, number][] {
  const { "release-version": release, metadata } = options;
  if (release !== undefined) {
    const version = orToolError(() => releaseLevel(release));
    const others = [...features.keys()].map((name): [string, number] => [name, defaultFeatureLevel(name, version)]);
    return [[METADATA_VERSION, version], ...others.filter(([, level]) => operation !== "upgrade" || level > 0)];
  }
  if (metadata !== undefined) context.print(" `metadata` flag is deprecated and may be removed in a future release.");
  const levels = options.feature.flatMap((text) => [...orToolError(() => parseFeatureLevels([text]))]);
  return metadata === undefined ? levels : [[METADATA_VERSION, orToolError(() => releaseLevel(metadata))], ...levels];
}

async function update(
  operation: Operation,
  levels: [name: string, level: number][],
  options: ConnectionValues & { readonly "dry-run": boolean; readonly unsafe?: boolean },
  context: ToolContext,
): Promise<void> {
  const [repeated] = duplicatesOf(levels.map(([name]) => name));
  if (repeated !== undefined) throw new ToolError(`Feature ${repeated} is given more than once.`);
  if (levels.length === 0) throw new ToolError(`Name at least one feature to ${operation}, with --feature.`);
  if (levels.some(([, level]) => level < (operation === "upgrade" ? 1 : 0))) {
    throw new ToolError("A level cannot be negative, and level 0 is set with downgrade or disable.");
  }
  const client = await context.connect(options);
  const validateOnly = options["dry-run"];
  const upgradeType =
    upgradeTypes[operation === "upgrade" ? "upgrade" : options.unsafe ? "unsafeDowngrade" : "safeDowngrade"];
  const request = (version: number) => ({
    timeoutMs: client.apiTimeoutMs,
    validateOnly,
    // The controller reports the first update that fails.
    featureUpdates: inNameOrder(levels, ([name]) => name).map(([feature, maxVersionLevel]) => ({
      feature,
      maxVersionLevel,
      allowDowngrade: version === 0 && operation !== "upgrade",
      upgradeType: version === 0 ? upgradeTypes.upgrade : upgradeType,
    })),
  });
  const response = await askController(client, UpdateFeatures, request, (answer) => {
    if (failureOf(answer)?.error === "NOT_CONTROLLER") throw failureOf(answer);
    return answer;
  });
  let failures = 0;
  for (const [name, level] of levels.toSorted(([left], [right]) => compareText(left, right))) {
    const failure =
      failureOf(response) ?? failureOf(response.results.find(({ feature }) => feature === name) ?? response);
    const target = operation === "disable" ? "" : ` to ${level}`;
    if (failure === null) context.print(`${name} ${validateOnly ? "can be" : "was"} ${operation}d${target}.`);
    else context.print(`${validateOnly ? "Can" : "Could"} not ${operation} ${name}${target}. ${failure.message}`);
    if (failure !== null) failures++;
  }
  if (failures > 0) throw new CommandFailed(`${failures} out of ${levels.length} operation(s) failed.`);
}

export const command: ToolGroup = {
  parser: "argparse4j",
  options: common,
  subcommands: {
    describe,
    upgrade: tool({
      summary: "Raise feature levels.",
      options: { ...common, ...levelOptions, ...dryRun },
      run: (options, context) => update("upgrade", wantedLevels("upgrade", options, context), options, context),
    }),
    downgrade: tool({
      summary: "Lower feature levels.",
      options: { ...common, ...levelOptions, ...unsafe, ...dryRun },
      run: (options, context) => update("downgrade", wantedLevels("downgrade", options, context), options, context),
    }),
    disable: tool({
      summary: "Set features to level 0.",
      options: { ...common, feature: { value: "name", repeatable: true, help: "A feature." }, ...unsafe, ...dryRun },
      run: (options, context) =>
        update(
          "disable",
          options.feature.map((name) => [name, 0]),
          options,
          context,
        ),
    }),
    "version-mapping": tool({
      summary: "Show the feature levels of a release. Connects to no cluster.",
      options: { ...common, "release-version": { value: "version", help: "The release. Default: the latest." } },
      run: async (options, { io }) => io.write(orToolError(() => versionMapping(options["release-version"]))),
    }),
    "feature-dependencies": tool({
      summary: "Show what a feature level requires. Connects to no cluster.",
      options: {
        ...common,
        feature: { value: "name=level", repeatable: true, required: true, help: "A feature level." },
      },
      async run(options, { io }) {
        for (const text of options.feature) io.write(orToolError(() => featureDependencies(text)));
      },
    }),
  },
};
