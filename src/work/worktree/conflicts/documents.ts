/** Conflicts in documentation that need no agent. */

import type { Merged, TreeMerger } from '../../git/tree-merger.ts';
import { CLIENT_FILES } from '../checkout/instruction-files.ts';
import { isTestFile } from '../files/test-files.ts';

/** Formats of prose. `.txt` also has lists of packages and build scripts, and MDX has code. */
export const PROSE = /\.(?:md|markdown|rst)$/i;
/** Where other tools, plugins and products keep texts for models, and the guidelines that coders are told to follow. */
const FOR_MODELS = /(?:^|\/)(?:(?:\.[^/]+|agents|prompts|rules|skills)\/|(?:SKILL|CONTRIBUTING)\.\w+$)/i;

/** Resolves the last merge of `merger` if it conflicts only in documentation, and there only between neighbouring lines. */
export async function joinDocuments(merger: TreeMerger, merged: Merged): Promise<Merged> {
  const tree = 'conflicts' in merged && merged.conflicts.every(isDocumentPath) && (await merger.resolveNeighbours());
  return tree ? { tree } : merged;
}

/** Whether the path is that of prose which neither a test nor a model is expected to read. */
export function isDocumentPath(path: string): boolean {
  return PROSE.test(path) && !isTestFile(path) && !CLIENT_FILES.test(path) && !FOR_MODELS.test(path);
}
