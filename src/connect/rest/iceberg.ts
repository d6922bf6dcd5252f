/** The routes under /connectors/NAME/iceberg: the REST catalog of an Iceberg sink's warehouse. */
import type { Question } from "../connectors/iceberg-sink/catalog/served.ts";
import type { Plugins } from "../plugins/plugins.ts";
import type { ComparisonRouteParts } from "./comparisons.ts";
import { type Handler, RestError, type Routes } from "./routes.ts";

export interface IcebergParts extends ComparisonRouteParts {
  readonly plugins: Plugins;
}

export function icebergRoutes({ plugins, resolvedConfig }: IcebergParts): Routes {
  const asking =
    (question: Question): Handler =>
    async ({ params: [connector, namespace, table], query }) => {
      const { raw: config } = await resolvedConfig(connector);
      if ((await plugins.connectorOf(config)).className !== "org.apache.iceberg.connect.IcebergSinkConnector") {
        throw new RestError(404, `Connector ${connector} is not an Iceberg sink.`);
      }
      const { respond } = await import("../connectors/iceberg-sink/catalog/served.ts");
      return await respond(config, { question, namespace: namespace || (query.get("parent") ?? ""), table });
    };
  return {
    "GET /connectors/*/iceberg/v1/config": asking("config"),
    "GET /connectors/*/iceberg/v1/namespaces": asking("namespaces"),
    "GET /connectors/*/iceberg/v1/namespaces/*": asking("namespace"),
    "GET /connectors/*/iceberg/v1/namespaces/*/tables": asking("tables"),
    "GET /connectors/*/iceberg/v1/namespaces/*/tables/*": asking("table"),
  };
}
