import { dirname } from 'node:path';

/** The checkout, or the directory of an installed plugin. */
export const root = dirname(import.meta.dirname);
