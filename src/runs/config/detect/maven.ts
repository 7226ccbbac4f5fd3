/** Detects the commands of Maven projects, with or without the wrapper. */
import { posix } from 'node:path';
import { upwardsFrom } from '#base/shell/parent-directories.ts';
import { shellWord } from '#base/values/shell-word.ts';
import {
  type Detections,
  type Ecosystem,
  found,
  manifestPath,
  none,
  notInstalled,
  type PackageRoot,
} from './ecosystem.ts';

export const maven: Ecosystem = { language: 'JVM', manifests: ['pom.xml'], detect };

/**
 * Options that make Maven lock its local repository against other processes. By default, Maven 3.9 locks it only
 * against its own threads. Earlier releases ignore these options.
 */
const FILE_LOCKS = '-Daether.syncContext.named.factory=file-lock -Daether.syncContext.named.nameMapper=file-gav';

async function detect(site: PackageRoot): Promise<Detections> {
  const { tree, directory } = site;
  const root = await findReactorRoot(site);
  const hasWrapper = tree.has(root, 'mvnw') && tree.has(root, '.mvn/wrapper/maven-wrapper.properties');
  if (!hasWrapper && !site.isInstalled('mvn')) return notInstalled('mvn', manifestPath(site));
  // A wrapper that was committed on Windows is often not executable.
  const wrapper = tree.isExecutable(root, 'mvnw') ? './mvnw' : 'sh mvnw';
  // A module needs the modules that it depends on.
  const selection = root === directory ? '' : ` -pl ${shellWord(`./${posix.relative(root, directory)}`)} -am`;
  const reason = hasWrapper ? `${manifestPath(site)} and ${posix.join(root, 'mvnw')}` : manifestPath(site);
  return {
    setup: none('Maven downloads dependencies when it builds'),
    verify: found(root, `${hasWrapper ? wrapper : 'mvn'} -B test${selection} ${FILE_LOCKS}`, reason),
  };
}

/** The outermost project that has the site's as a module, directly or through others. */
export async function findReactorRoot({ tree, directory }: Pick<PackageRoot, 'directory' | 'tree'>): Promise<string> {
  let root = directory;
  for (const parent of upwardsFrom(directory).slice(1)) {
    const modules = (await tree.read(parent, 'pom.xml')).matchAll(/<module>([^<]*)<\/module>/g);
    const paths = [...modules].map(([, name = '']) => posix.join(parent, name.trim(), '.'));
    if (paths.includes(root)) root = parent;
  }
  return root;
}
