import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestRepository } from './repository.ts';

const SIGNATURE = '-----BEGIN PGP SIGNATURE-----\\n\\nx\\n-----END PGP SIGNATURE-----\\n';

/** Makes git sign the commits of a repository, with a script that stands in for gpg. */
export function signCommits(repository: TestRepository): void {
  const signer = join(repository.folder, 'sign');
  const script = `#!/bin/sh\ncat >/dev/null\nprintf '\\n[GNUPG:] SIG_CREATED ' >&2\nprintf -- '${SIGNATURE}'\n`;
  writeFileSync(signer, script, { mode: 0o700 });
  repository.git('config', 'gpg.program', signer);
  repository.git('config', 'commit.gpgSign', 'true');
}
