/** The pages of the manual, and its navigation: the guide, the optional parts, and the reference. */
import { join } from "node:path";
import { version } from "../../package.json";
import { OTHER_TITLES } from "./other-titles.ts";

/** All paths are relative to `root`. */
export interface Manual {
  readonly root: string;
  readonly version: string;
  /** Globs of the Markdown files that become pages. */
  readonly pages: readonly string[];
  /**
   * For each group, its pages with their labels. A page that is missing here is listed under "Other pages", unless its
   * folder is in `indexedFolders`.
   */
  readonly navigation: Readonly<Record<string, Readonly<Record<string, string>>>>;
  /** Folders whose pages a reader reaches through one other page. */
  readonly indexedFolders: Readonly<Record<string, string>>;
  /** Multiplies the search scores of the pages that match. The first match counts; the default is 1. */
  readonly searchWeights: readonly (readonly [RegExp, number])[];
  /** By page and anchor: further headings for the search, separated by semicolons. */
  readonly otherTitles?: Readonly<Record<string, Readonly<Record<string, string>>>>;
}

const navigation: Manual["navigation"] = {
  Guide: {
    "README.md": "Overview",
    "docs/concepts.md": "Concepts",
    "docs/getting-started.md": "Getting started",
    "docs/testing-your-code.md": "Testing your code",
    "docs/production-cluster.md": "A production cluster",
    "docs/users.md": "Users of applications",
    "docs/status.md": "Status",
    "docs/backup.md": "Backup and restore",
    "docs/notifications.md": "Notifications",
    "docs/what-survives-what.md": "What survives what",
    "docs/upgrade.md": "Restart and upgrade",
  },
  "Optional: write applications": {
    "docs/client.md": "The client",
    "docs/other-languages.md": "Java, Python, Go and .NET",
    "docs/from-kafkajs.md": "Moving from kafkajs",
    "docs/streams.md": "Streams",
    "docs/streams-from-java.md": "Moving from Java's Streams",
    "docs/http.md": "HTTP gateway",
    "docs/rest-proxy.md": "REST Proxy's API",
    "docs/packages.md": "Packages and the binary",
    "examples/README.md": "Examples",
    "examples/shop/README.md": "A shop that uses every part",
  },
  "Optional: look at data": {
    "docs/console.md": "The console",
    "docs/search.md": "Finding records",
  },
  "Optional: use schemas": {
    "docs/schema-registry.md": "Schema registry",
    "docs/schema-formats.md": "Formats and compatibility",
    "docs/schema-validation.md": "Validation",
    "docs/typed-topics.md": "Types in JavaScript",
  },
  "Optional: move data in and out": {
    "docs/tutorial.md": "Tutorial",
    "docs/connect/README.md": "Kafka Connect",
    "docs/connect/workers.md": "Running workers",
    "docs/connect/tasks.md": "Configuring connectors",
    "docs/production-pipeline.md": "A pipeline in production",
    "docs/connect/change-events.md": "Change capture",
    "docs/connect/postgres-tutorial.md": "PostgreSQL tutorial",
    "docs/connect/postgres-source.md": "PostgreSQL source",
    "docs/connect/mysql-tutorial.md": "MySQL tutorial",
    "docs/connect/mysql-source.md": "MySQL source",
    "docs/connect/sinks.md": "Database, HTTP and S3 sinks",
    "docs/connect/migrations.md": "Copies and migrations",
    "docs/connect/compare.md": "Checking a copy",
    "docs/connect/search-sink.md": "OpenSearch, Elasticsearch",
    "docs/connect/iceberg-tutorial.md": "Iceberg tutorial",
    "docs/connect/iceberg.md": "Iceberg tables",
    "docs/connect/iceberg-catalogs.md": "Iceberg catalogs",
    "docs/connect/converters-and-transforms.md": "Converters and transforms",
    "docs/connect/writing-connectors.md": "Writing a connector",
    "docs/connect-and-streams.md": "Java's Connect and Streams",
  },
  "Optional: deploy in other ways": {
    "docs/clusters.md": "Clusters by hand, and sizing",
    "docs/containers.md": "Containers",
    "docs/compose-services.md": "Other Compose services",
    "docs/kubernetes.md": "Kubernetes",
    "docs/reaching-the-cluster.md": "Reaching the cluster",
    "docs/apply.md": "A cluster as code",
    "docs/tiered-storage.md": "Tiered storage",
  },
  "Optional: more security": {
    "SECURITY.md": "What is open by default",
    "docs/security.md": "Security",
    "docs/acls.md": "ACLs",
    "docs/masking.md": "Masking personal data",
    "docs/single-sign-on.md": "Single sign-on and LDAP",
    "docs/audit.md": "Audit log",
    "docs/quotas.md": "Quotas",
    "docs/topic-policies.md": "Topic policies",
  },
  "Optional: more operations": {
    "docs/nodes.md": "Add and replace nodes",
    "docs/monitoring.md": "Monitoring",
    "docs/disk-space.md": "Disk space",
    "docs/balancing.md": "Balancing",
    "docs/mirroring.md": "Mirroring",
    "docs/failover.md": "Site failover",
    "docs/recovery.md": "Recovery",
  },
  "Optional: come from Apache Kafka": {
    "docs/migration.md": "Migrating node by node",
    "docs/import-zookeeper.md": "Importing from ZooKeeper",
    "docs/zookeeper.md": "ZooKeeper and old clients",
  },
  "Reference: questions": {
    "docs/common-tasks.md": "Common tasks",
    "docs/troubleshooting.md": "Troubleshooting",
    "docs/stability.md": "What is stable",
    "docs/compatibility.md": "Compatibility",
    "docs/performance.md": "Performance",
    "docs/limits.md": "Limits",
    "docs/platforms.md": "Platforms",
    "docs/glossary.md": "Glossary",
    "CHANGELOG.md": "Changelog",
  },
  "Reference: details": {
    "docs/cli.md": "The command line",
    "docs/configuration.md": "Configuration",
    "docs/generated/config.md": "Settings",
    "docs/generated/cli.md": "Commands and flags",
    "docs/generated/odradek-client.md": "odradek/client",
    "docs/generated/odradek-streams.md": "odradek/streams",
    "docs/generated/odradek-connect.md": "odradek/connect",
    "docs/generated/odradek-testing.md": "odradek/testing",
    "docs/generated/http-routes.md": "HTTP routes",
    "docs/generated/apis.md": "Kafka APIs",
    "docs/generated/extensions.md": "Extensions of Kafka's formats",
    "docs/generated/errors.md": "Errors",
    "docs/generated/findings.md": "Findings",
    "docs/generated/connectors.md": "Connector settings",
    "docs/generated/metrics.md": "Metrics",
  },
  "Work on Odradek": {
    "CONTRIBUTING.md": "Contributing",
    "ARCHITECTURE.md": "Architecture",
    "docs/internals/storage.md": "Storage",
    "docs/internals/data-path.md": "The data path",
    "docs/internals/commit-path.md": "The commit path",
    "docs/internals/replication.md": "Replication",
    "docs/internals/zookeeper.md": "The ZooKeeper server",
    "docs/internals/stalls.md": "Stalls of the event loop",
    "docs/internals/terms.md": "Terms of the source",
    "docs/internals/testing.md": "Testing",
    "docs/internals/simulator.md": "The simulator",
    "docs/internals/fault-injection.md": "Fault injection",
    "bench/README.md": "Benchmarks",
    "docs/adr/README.md": "Design decisions",
  },
};

export const manual: Manual = {
  root: join(import.meta.dirname, "../.."),
  version,
  pages: ["*.md", "docs/**/*.md", "bench/*.md", "bench/results/*.md", "examples/README.md", "examples/shop/README.md"],
  navigation,
  indexedFolders: { "docs/adr": "docs/adr/README.md", "bench/results": "bench/README.md" },
  // Most readers want an answer first, then a guide, then the reference, and last what is written for contributors.
  searchWeights: [
    [/^docs\/(common-tasks|troubleshooting|other-languages)\./, 1.5],
    [/^(docs\/(adr|internals)\/|bench\/|ARCHITECTURE|CHANGELOG|CONTRIBUTING)/, 0.35],
    [/^docs\/generated\/odradek-/, 0.4],
    [/^(docs\/(generated\/|glossary)|examples\/)/, 0.5],
    [/-reference\./, 0.7],
  ],
  otherTitles: OTHER_TITLES,
};
