/** How tests install packages from the registry. */

/** By default npm prints nothing before it ends. Its requests show how far an install came that had to be stopped. */
export const NPM_INSTALL = ["npm", "install", "--prefer-offline", "--no-audit", "--no-fund", "--loglevel=http"];
