import { dirname } from 'node:path';

/** The checkout, or the directory of an installed plugin. */
export const root = dirname(import.meta.dirname);

/** Relative to the root. The program writes it (runtime/code-cache.js), so it is no part of a build. */
export const CODE_CACHE = 'dist/bin/cache';
