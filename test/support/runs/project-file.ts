import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { sha256Of } from '#base/shell/digest.ts';
import { allowProjectFile } from '#runs/config/project-file.ts';

/** Writes `raft-manager.yaml` and allows it, in the trust store that the test has set up for this process. */
export async function writeAllowed(directory: string, text: string): Promise<void> {
  const path = join(directory, 'raft-manager.yaml');
  writeFileSync(path, text);
  await allowProjectFile({ path, sha256: sha256Of(text) }, {});
}
