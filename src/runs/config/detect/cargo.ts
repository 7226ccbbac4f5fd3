/** Detects the commands of Rust packages and workspaces. */
import { posix } from 'node:path';
import { upwardsFrom } from '#base/shell/parent-directories.ts';
import { tableAt } from '#base/values/table.ts';
import {
  type Detections,
  type Ecosystem,
  found,
  manifestPath,
  neither,
  notInstalled,
  type PackageRoot,
  readToml,
} from './ecosystem.ts';

export const cargo: Ecosystem = { language: 'Rust', manifests: ['Cargo.toml'], detect };

async function detect(site: PackageRoot): Promise<Detections> {
  const { tree, directory, from } = site;
  const path = manifestPath(site);
  const manifest = await readToml(tree, directory, site.manifest);
  if (manifest === undefined) return neither(`${path} is not valid TOML`);
  if (!site.isInstalled('cargo')) return notInstalled('cargo', path);
  const root = await workspaceRootOf(site);
  return {
    // `cargo fetch` makes `setup`, whose files are not committed, create a missing lock file. Otherwise the agent's
    // tests would create it.
    setup: tree.has(root, 'Cargo.lock')
      ? found(from, 'cargo fetch --locked', posix.join(root, 'Cargo.lock'))
      : found(from, 'cargo fetch', `${path} without a committed lock file`),
    verify: found(from, tableAt(manifest, 'workspace') === undefined ? 'cargo test' : 'cargo test --workspace', path),
  };
}

/** The directory in which the package's `Cargo.lock` belongs: the root of its workspace, or else its own. */
async function workspaceRootOf({ tree, directory }: PackageRoot): Promise<string> {
  if (tree.has(directory, 'Cargo.lock')) return directory;
  for (const candidate of upwardsFrom(directory)) {
    const workspace = tableAt(await readToml(tree, candidate, 'Cargo.toml'), 'workspace');
    if (workspace === undefined) continue;
    const excluded = Array.isArray(workspace.exclude) ? workspace.exclude : [];
    const isExcluded = upwardsFrom(posix.relative(candidate, directory) || '.').some((path) => excluded.includes(path));
    return isExcluded ? directory : candidate;
  }
  return directory;
}
