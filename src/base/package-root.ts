import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The top directory of this package. This file must be as deep as `dist/bin`, where it runs once it is bundled. */
export const PACKAGE_ROOT: string = resolve(fileURLToPath(new URL('../..', import.meta.url)));
