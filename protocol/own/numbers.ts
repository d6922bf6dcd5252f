/** The numbers that both the declarations and the running code need. Only tools load the declarations. */

/** API keys from here on are Odradek's own. ApiVersions does not list them, so their versions are not negotiated. */
export const OWN_KEYS_FROM = 20_000;
/** Apache's tags count up from 0, so ours come last in a structure. */
export const OWN_TAGS_FROM = 20_000;
/** The most log reports in one BrokerHeartbeat. */
export const LOG_REPORTS_MAX = 2_000;
