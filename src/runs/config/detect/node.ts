/** Detects the commands of projects that use npm, pnpm, Yarn or Bun. */
import { posix } from 'node:path';
import { shellWord } from '#base/values/shell-word.ts';
import { type Table, tableAt } from '#base/values/table.ts';
import {
  type Detection,
  type Detections,
  type Ecosystem,
  found,
  manifestPath,
  neither,
  none,
  notInstalled,
  type PackageRoot,
} from './ecosystem.ts';
import { findNamingOption } from './naming-option.ts';
import { hasBuildScript, type TestScript, testScriptOf } from './node-scripts.ts';
import { DEPENDENCY_KEYS, membersOf, readPackage, sortByDependencies, workspaceRootOf } from './node-workspace.ts';

export const node: Ecosystem = { language: 'JavaScript', manifests: ['package.json'], detect };

/**
 * The lock files of the package managers, in order of preference. npm comes after pnpm and Yarn, because a stray
 * `npm install` leaves a lock file in their projects.
 */
const LOCK_FILES = [
  { file: 'pnpm-lock.yaml', program: 'pnpm' },
  { file: 'yarn.lock', program: 'yarn' },
  { file: 'npm-shrinkwrap.json', program: 'npm' },
  { file: 'package-lock.json', program: 'npm' },
  { file: 'bun.lock', program: 'bun' },
  { file: 'bun.lockb', program: 'bun' },
];

/**
 * The option that makes installs of Yarn 1 take turns, because concurrent ones corrupt its cache. The lock is in that
 * cache, which sandboxes share, unlike the port of `--mutex network`. With colors, Yarn would print escape sequences
 * before the path.
 */
const YARN_MUTEX = '--mutex "file:$(FORCE_COLOR=0 yarn -s cache dir)/.mutex"';

const INSTALL = {
  npm: { locked: 'npm ci', unlocked: 'npm install --no-package-lock' },
  yarn: {
    locked: `yarn install --frozen-lockfile ${YARN_MUTEX}`,
    unlocked: `yarn install --no-lockfile ${YARN_MUTEX}`,
  },
  // pnpm and Yarn Berry would write a missing lock file when they run the tests, so `setup` writes it. Files that
  // `setup` creates are not committed.
  pnpm: { locked: 'pnpm install --frozen-lockfile', unlocked: 'pnpm install --no-frozen-lockfile' },
  berry: { locked: 'yarn install --immutable', unlocked: 'yarn install --no-immutable' },
  bun: { locked: 'bun install --frozen-lockfile', unlocked: 'bun install --no-save' },
} as const;

const INSTALL_SCRIPTS = ['preinstall', 'install', 'postinstall', 'prepare'];

/** Matches the files that `bun test` finds by itself. */
const BUN_TEST_FILE = /[._](?:test|spec)\.[jt]sx?$/;

/** The most packages that a command lists one by one. More would make it unreadable. */
const MAX_LISTED_PACKAGES = 8;

interface Manager {
  readonly program: string;
  /** The manager's key in `INSTALL`; undefined for a manager that is not supported. */
  readonly kind: keyof typeof INSTALL | undefined;
  readonly isLocked: boolean;
  readonly evidence: string;
}

async function detect(site: PackageRoot): Promise<Detections> {
  const { tree, directory } = site;
  const manifest = await readPackage(tree, directory);
  if (manifest === undefined) return neither(`${manifestPath(site)} is not a valid JSON object`);
  const root = await workspaceRootOf(tree, directory);
  const manager = await managerOf(site, root);
  const { evidence, isLocked, kind, program } = manager;
  if (kind === undefined) return neither(`${evidence} requires ${program}, whose commands are not detected`);
  if (!site.isInstalled(program)) return notInstalled(program, evidence);
  const members = await membersOf(tree, directory);
  const hasPackages =
    DEPENDENCY_KEYS.some((key) => Object.keys(tableAt(manifest, key) ?? {}).length > 0) ||
    INSTALL_SCRIPTS.some((name) => tableAt(manifest, 'scripts')?.[name] !== undefined);
  const isNeeded =
    hasPackages || isLocked || kind === 'berry' || kind === 'pnpm' || root !== directory || members.length > 0;
  const install = INSTALL[kind][isLocked ? 'locked' : 'unlocked'];
  const [command, reason] =
    kind === 'npm' && site.variants.includes('legacy-peers')
      ? [`${install} --legacy-peer-deps`, `${evidence}, whose peer dependencies conflict or are missing`]
      : [install, evidence];
  const setup = isNeeded
    ? found(root === directory ? site.from : root, command, reason)
    : none(`${manifestPath(site)} has no dependencies`);
  const own = { manager, manifest, members };
  const verify = await verifyOf(site, own);
  const build = verify.steps.length > 0 && site.variants.includes('build-first') && (await buildOf(site, own));
  if (!build) return { setup, verify };
  // In `setup`, the build would be outdated after a change of the sources.
  const steps = [{ directory: site.from, command: build }, ...verify.steps];
  return { setup, verify: { steps, reason: `script "build", then ${verify.reason}` } };
}

/** The command that runs the script `build` of the package, or else those of its workspace; undefined if there is none. */
async function buildOf(
  { from, tree }: PackageRoot,
  { manager, manifest, members }: Package,
): Promise<string | undefined> {
  if (hasBuildScript(manifest)) return `${manager.program} run build`;
  await tree.load(members.map((member) => `${member}/package.json`));
  const manifests = await Promise.all(members.map((member) => readPackage(tree, member)));
  if (!manifests.some((one) => one !== undefined && hasBuildScript(one))) return undefined;
  if (manager.kind === 'berry') return 'yarn workspaces foreach -A -t run build';
  if (manager.kind === 'pnpm') return 'pnpm -r run build';
  if (manager.kind === 'bun') return "bun run --filter '*' build";
  // npm runs the scripts in the order in which it is given their packages.
  const sorted = sortByDependencies(new Map(members.map((member, at) => [member, manifests[at] ?? {}])));
  const selection = sorted?.map((member) => `-w ${shellWord(`./${posix.relative(from, member)}`)}`).join(' ');
  return `npm run build ${selection ?? '--workspaces'} --if-present`;
}

async function managerOf({ tree, isInstalled }: PackageRoot, root: string): Promise<Manager> {
  const at = (file: string): string => posix.join(root, file);
  const declared = declaredManager((await readPackage(tree, root)) ?? {});
  const locks = LOCK_FILES.filter(({ file }) => tree.has(root, file));
  const usable = locks.find((one) => isInstalled(one.program)) ?? locks[0];
  const hint = [
    { file: 'pnpm-workspace.yaml', program: 'pnpm' },
    { file: '.yarnrc.yml', program: 'yarn' },
    { file: 'bunfig.toml', program: 'bun' },
  ].find(({ file }) => tree.has(root, file));
  const program = declared?.program ?? usable?.program ?? hint?.program ?? 'npm';
  const lock = locks.find((one) => one.program === program);
  const ignored = locks.filter((one) => one !== lock).map(({ file }) => file);
  const evidence = [
    ...(declared === undefined ? [] : [`${declared.key} in ${at('package.json')}`]),
    ...(lock === undefined ? [] : [at(lock.file)]),
  ];
  const sources = evidence.join(' and ') || at(hint?.file ?? 'package.json');
  const remark = lock === undefined ? ' without a committed lock file' : '';
  const isBerry =
    program === 'yarn' &&
    (declared?.major === undefined
      ? /^__metadata:/m.test(await tree.read(root, 'yarn.lock')) || (lock === undefined && hint !== undefined)
      : declared.major > 1);
  return {
    program,
    kind: isBerry ? 'berry' : (['npm', 'pnpm', 'yarn', 'bun'] as const).find((name) => name === program),
    isLocked: lock !== undefined,
    evidence: `${sources}${remark}${ignored.length === 0 ? '' : ` (not ${ignored.join(', ')})`}`,
  };
}

function declaredManager(manifest: Table): { key: string; program: string; major: number | undefined } | undefined {
  const { packageManager } = manifest;
  const [, program, major] =
    (typeof packageManager === 'string' && /^([a-z]{1,20})(?:@(\d+)?|$)/.exec(packageManager)) || [];
  if (program !== undefined) return { key: 'packageManager', program, major: major ? Number(major) : undefined };
  const name = tableAt(manifest, 'devEngines', 'packageManager')?.name;
  const isName = typeof name === 'string' && /^[a-z]{1,20}$/.test(name);
  return isName ? { key: 'devEngines', program: name, major: undefined } : undefined;
}

interface Package {
  readonly manager: Manager;
  readonly manifest: Table;
  readonly members: readonly string[];
}

async function verifyOf(site: PackageRoot, { manager, manifest, members }: Package): Promise<Detection> {
  const own = await namedScriptOf(site, manifest);
  const path = manifestPath(site);
  if (own.kind === 'found')
    return found(site.from, commandOf(manager, own), `script "${own.name}" in ${path}${own.note}`);
  await site.tree.load(members.map((member) => `${member}/package.json`));
  const scripts = await Promise.all(
    members.map(async (directory) => ({
      directory,
      script: await namedScriptOf({ ...site, directory }, (await readPackage(site.tree, directory)) ?? {}),
    })),
  );
  const tested = scripts.flatMap(({ directory, script }) => (script.kind === 'found' ? [{ directory, script }] : []));
  if (tested.length === 0) {
    const isBunTest = manager.kind === 'bun' && site.tree.below(site.directory).some((one) => BUN_TEST_FILE.test(one));
    return isBunTest
      ? found(site.directory, 'bun test', `${path} and its test files`)
      : none(`${path}: ${own.problem}`);
  }
  const reason = `test scripts in ${tested.length} of ${members.length} workspace packages`;
  const isUniform = scripts.every(
    ({ script }) => script.kind === 'missing' || (script.kind === 'found' && script.name === 'test' && !script.needsCi),
  );
  const recursive = isUniform ? await recursiveCommand(site, manager, own) : undefined;
  const [option, ...others] = new Set(tested.map(({ script }) => script.option));
  if (recursive !== undefined)
    return found(site.from, withOption(recursive, others.length === 0 ? option : undefined), reason);
  if (tested.length > MAX_LISTED_PACKAGES)
    return none(`${path}: ${own.problem}, and no one command runs the ${reason}`);
  return { steps: tested.map(({ directory, script }) => ({ directory, command: commandOf(manager, script) })), reason };
}

/** A test script, with the option that makes it print the names of its tests. */
type NamedScript = TestScript & { readonly option?: string | undefined };

async function namedScriptOf(site: PackageRoot, manifest: Table): Promise<NamedScript> {
  const script = testScriptOf(manifest);
  return script.kind === 'found'
    ? { ...script, option: await findNamingOption(site, { ...script, manifest }) }
    : script;
}

function commandOf({ program }: Manager, { name, needsCi, option }: NamedScript & { readonly kind: 'found' }): string {
  // `bun test` is the runner of Bun, and ignores the script. pnpm documents only for `run` that options reach the script.
  const isShort = name === 'test' && program !== 'bun' && !(program === 'pnpm' && option !== undefined);
  return `${needsCi ? 'CI=true ' : ''}${withOption(`${program} ${isShort ? name : `run ${name}`}`, option)}`;
}

/** Only npm needs `--` before the arguments of a script. pnpm would pass it on. */
function withOption(command: string, option: string | undefined): string {
  return option === undefined ? command : `${command}${command.startsWith('npm ') ? ' --' : ''} ${option}`;
}

/** The command that runs the script `test` in each workspace member that has it; undefined if there is no such command. */
async function recursiveCommand(site: PackageRoot, { kind }: Manager, own: TestScript): Promise<string | undefined> {
  if (kind === 'pnpm') return 'pnpm -r run test';
  if (kind === 'bun') return "bun run --filter '*' test";
  // `yarn workspaces run` of Yarn 1 fails at a package without the script.
  if (kind !== 'berry') return site.isInstalled('npm') ? 'npm test --workspaces --if-present' : undefined;
  // Before Yarn 4 and its lock file version 8, the command needs a plugin. It includes the root package.
  const version = /^__metadata:\n {2}version: (\d+)/m.exec(await site.tree.read(site.directory, 'yarn.lock'))?.[1];
  return Number(version) >= 8 && own.kind === 'missing' ? 'yarn workspaces foreach -A -vv run test' : undefined;
}
