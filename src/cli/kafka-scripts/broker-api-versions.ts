/** kafka-broker-api-versions: the API versions that each broker supports. */

import { connectionOptions, jsonOption, tool } from "../frame/tool.ts";
import { printApiVersions } from "./common/api-versions.ts";

export const command = tool({
  options: { ...connectionOptions, ...jsonOption() },
  run: async (options, context) => printApiVersions(await context.connect(options), options.json, context),
});
