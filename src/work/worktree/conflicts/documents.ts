/** Recognizes documentation by its path. */

import { CLIENT_FILES } from '../checkout/instruction-files.ts';
import { isTestFile } from '../files/test-files.ts';

/** Formats of prose. `.txt` also has lists of packages and build scripts, and MDX has code. */
export const PROSE = /\.(?:md|markdown|rst|adoc|asciidoc)$/i;
/** Where other tools, plugins and products keep texts for models, and the guidelines that coders are told to follow. */
const FOR_MODELS = /(?:^|\/)(?:(?:\.[^/]+|agents|prompts|rules|skills)\/|(?:SKILL|CONTRIBUTING)\.\w+$)/i;

/** Whether the path is that of prose which neither a test nor a model is expected to read. */
export function isDocumentPath(path: string): boolean {
  return PROSE.test(path) && !isTestFile(path) && !CLIENT_FILES.test(path) && !FOR_MODELS.test(path);
}
