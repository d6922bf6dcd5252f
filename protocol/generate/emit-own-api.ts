/**
 * One file for each own API, such as `generated/own/describe-status.ts`. It exports a function that returns the
 * `Message`, because the types of the JSON values belong to higher tiers, which pass them as type arguments.
 */
import type { OwnApi } from "../own/apis.ts";
import type { Layout } from "../own/layout.ts";
import { type EmittedFile, indent, kebab } from "./emit.ts";
import { layoutReader, layoutType, layoutWrite, ownImports } from "./own-codecs.ts";

export function emitOwnApi({ key, name, listeners, request, response }: OwnApi): EmittedFile {
  const types = `${layoutType(request, "RequestJson")}, ${layoutType(response, "ResponseJson")}`;
  const parameters = ["RequestJson", "ResponseJson"].filter((each) => types.includes(each));
  const generic = parameters.length === 0 ? "" : `<${parameters.join(", ")}>`;
  const body = [
    `export function new${name}${generic}(): Message<${types}> {`,
    "return {",
    `key: ${key},\nname: "${name}",\nversions: [0, 0],\nflexibleFrom: 1,\nlatestVersionUnstable: false,`,
    `listeners: [${listeners.map((listener) => `"${listener}"`).join(", ")}],`,
    ...codecLines("Request", request),
    ...codecLines("Response", response),
    "};\n}",
  ].join("\n");
  const head = [
    "// From protocol/own/apis.ts. Do not edit: npm run generate.",
    'import type { Message } from "../../message.ts";',
    ...ownImports(body, "../../"),
  ];
  return { path: `own/${kebab(name)}.ts`, text: indent(`${head.join("\n")}\n\n${body}`) };
}

function codecLines(half: "Request" | "Response", layout: Layout): string[] {
  const writes = layoutWrite(layout, "value");
  const parameters = writes.length === 0 ? "" : "to, value";
  return [`read${half}: ${layoutReader(layout)},`, `write${half}(${parameters}) {`, ...writes, "},"];
}
