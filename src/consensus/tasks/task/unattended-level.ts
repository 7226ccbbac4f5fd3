/** First level with outages, turns for conflict repairs, and the settings of unattended runs. */
export const UNATTENDED_LEVEL = 7;
