/** Detects the commands of Go modules and workspaces. */
import { posix } from 'node:path';
import { shellWord } from '#base/values/shell-word.ts';
import {
  type Detections,
  type Ecosystem,
  found,
  manifestPath,
  neither,
  none,
  notInstalled,
  type PackageRoot,
} from './ecosystem.ts';

export const go: Ecosystem = { language: 'Go', manifests: ['go.work', 'go.mod'], detect };

async function detect(site: PackageRoot): Promise<Detections> {
  const { tree, directory } = site;
  const path = manifestPath(site);
  if (!site.isInstalled('go')) return notInstalled('go', path);
  // `./...` does not cross into other modules.
  const modules = site.manifest === 'go.mod' ? ['.'] : usedModules(await tree.read(directory, 'go.work'));
  const committed = modules.filter((module) => tree.has(posix.join(directory, module), 'go.mod'));
  if (committed.length === 0) return neither(`${path} uses no committed module`);
  const patterns = committed.map((module) => shellWord(`./${posix.join(module, '...')}`));
  return {
    setup: tree.has(directory, 'vendor/modules.txt')
      ? none(`${posix.join(directory, 'vendor')} has the dependencies`)
      : found(site.from, 'go mod download', path),
    // Without `-v`, only packages can be counted.
    verify: found(directory, `go test -v ${patterns.join(' ')}`, path),
  };
}

/** The directories in the `use` directives of a `go.work` file. */
function usedModules(text: string): readonly string[] {
  const modules = new Set<string>();
  let isInBlock = false;
  for (const whole of text.split('\n')) {
    const line = (whole.split('//')[0] ?? '').trim();
    if (/^use\s*\($/.test(line)) isInBlock = true;
    else if (line === ')') isInBlock = false;
    else if (line !== '' && (isInBlock || /^use\s/.test(line))) {
      const path = isInBlock ? line : line.slice('use'.length).trim();
      modules.add(posix.normalize(path.replace(/^["`]|["`]$/g, '')));
    }
  }
  return [...modules];
}
