/** Finds the secret files of the user's checkouts by their names. */
import { basename, dirname, join } from 'node:path';
import { entriesIn } from '../../sandbox/paths.ts';
import { isDependencyPath } from './dependency-folders.ts';

const SECRET_FILE =
  /^(?:\.env(?:rc)?(?:[._-].*)?|.*\.env|\.dev\.vars|[._]netrc|\.(?:npmrc|pypirc|pgpass|htpasswd|git-credentials)|id_(?:rsa|dsa|ecdsa|ed25519)|kubeconfig|.*\.(?:pem|key|p8|p12|pfx|jks|keystore|tfvars)|(?:.*[._-])?(?:secrets?|credentials?|token|service.?account)(?:(?:[._-].*)?\.(?:json|ya?ml|toml|ini|txt|properties|conf|cfg|xml))?)$/i;
const SECRET_FOLDER = /^\.?(?:secrets?|credentials)$/i;
/** Matches the name of a file such as `.env.example`, which has only placeholders. */
export const TEMPLATE: RegExp = /[._-](?:example|sample|template|tmpl|dist|defaults?)(?:\.\w+)?$/i;

/** How many untracked directories are searched. They may be build output of any size. */
const MAX_SEARCHED_FOLDERS = 200;
const MAX_DEPTH = 3;

/** Whether the name of a file or of its directory marks it as secret. */
export function isSecretPath(path: string): boolean {
  return !TEMPLATE.test(path) && (SECRET_FILE.test(basename(path)) || SECRET_FOLDER.test(basename(dirname(path))));
}

/** Whether `path` is outside installed packages, caches and the state of git and raft-manager. */
export function isSearched(path: string): boolean {
  return !isDependencyPath(path) && !/(?:^|\/)\.(?:git|raft-manager)\//.test(path);
}

/** Replaces directories, which end with `/`, by their files, breadth first. */
export function expandFolders(checkout: string, paths: readonly string[]): readonly string[] {
  const files = paths.filter((path) => !path.endsWith('/'));
  const folders = paths.filter((path) => path.endsWith('/')).map((path) => ({ path, depth: 1 }));
  for (const [at, { depth, path }] of folders.entries()) {
    if (at === MAX_SEARCHED_FOLDERS) break;
    for (const entry of entriesIn(join(checkout, path))) {
      const inner = `${path}${entry.name}`;
      if (!entry.isDirectory()) files.push(inner);
      else if (depth < MAX_DEPTH && isSearched(`${inner}/`)) folders.push({ path: `${inner}/`, depth: depth + 1 });
    }
  }
  return files;
}
