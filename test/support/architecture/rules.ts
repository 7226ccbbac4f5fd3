import { dirname } from 'node:path';
import { clientNameViolations } from './client-names.ts';
import { wordingViolations } from './error-wording.ts';
import { levelViolations } from './levels.ts';
import { runAccessViolations, secondPathViolations } from './run-access.ts';
import { type FileMap, readSource, resolveImport, type Source } from './source.ts';

/** The layers of `src/`, lowest first. Imports point down, and never to another folder of the same layer. */
const LAYERS: readonly (readonly string[])[] = [
  ['base/values', 'base/package-root.ts'],
  ['base/limits'],
  ['base/errors'],
  ['base/protocol'],
  ['base/shell'],
  ['base/time'],
  ['base/state'],
  ['consensus/raft'],
  ['consensus/storage', 'consensus/transport'],
  ['consensus/node'],
  ['consensus/etcd'],
  ['domain'],
  ['prompts', 'views'],
  ['definitions/agents', 'definitions/hooks'],
  ['definitions/task-file'],
  ['work/clients'],
  ['work/git', 'work/sandbox'],
  ['work/worktree'],
  ['work/executors', 'work/checks'],
  ['work/merge-queue'],
  ['work/attempt'],
  ['swarm'],
  ['integrations', 'siblings'],
  ['runs'],
  ['compose'],
  ['surfaces/api', 'surfaces/cli', 'surfaces/mcp', 'surfaces/board', 'surfaces/claude-code'],
];

/** The layers inside the largest directories, with the same rule. */
const INNER_LAYERS: Readonly<Record<string, readonly (readonly string[])[]>> = {
  swarm: [
    ['brief.ts'],
    ['port.ts', 'data-dir'],
    ['client'],
    ['server'],
    ['telemetry', 'members', 'health'],
    ['hosting'],
    ['recovery'],
  ],
  runs: [
    ['record'],
    ['config'],
    ['read'],
    ['result'],
    ['submit'],
    ['prepare'],
    ['planning', 'land'],
    ['host'],
    ['project'],
    ['inspect'],
    ['act'],
    ['follow', 'init'],
    ['machines', 'delegate', 'import', 'demo'],
  ],
  'work/attempt': [
    ['lease', 'outcome.ts', 'read-restrictions.ts'],
    ['reviewer', 'policy.ts'],
    ['port.ts', 'steps.ts'],
    ['endings', 'show-delay.ts'],
    ['machine'],
    ['loop.ts', 'open-attempt.ts'],
    ['delivery'],
    ['snapshot'],
    ['driver.ts', 'claim', 'goal'],
    ['worker'],
  ],
  'work/executors': [
    ['history.ts', 'inbox.ts', 'model-support.ts', 'variables.ts'],
    ['port.ts'],
    ['permissions', 'results'],
    ['calls', 'trust', 'prompt.ts'],
    ['agent-cli', 'anthropic-api', 'command.ts'],
    ['registry.ts', 'agent-files'],
  ],
  'work/worktree': [
    ['record'],
    ['files'],
    ['shared-state'],
    ['isolation'],
    ['checkout'],
    ['setup'],
    ['spares'],
    ['open'],
    ['steps'],
    ['conflicts'],
    ['commit', 'parts'],
    ['result'],
    ['diff'],
    ['cleanup'],
    ['planning-checkout.ts'],
  ],
};

/** An executor's descriptor. It is stored with the executor, but belongs to `work/clients`, so it cannot load that code. */
const DESCRIPTOR = /^src\/work\/executors\/.+\/descriptor\.ts$/;

/** The folder that connects ports to their adapters. */
const COMPOSE = 'compose';

/** The one file outside the folders: the public API. */
const INDEX = 'src/index.ts';

const SURFACE_LAYER = LAYERS.length - 1;
const SIBLING_LAYER = LAYERS.findIndex((folders) => folders.includes('siblings'));

/** Of these folders others may import only ports, clients, the folder lock, and read-only access. */
const ADAPTERS = ['consensus/storage', 'consensus/transport', 'consensus/etcd'];
const OPEN_TO_ALL = /\/(port|engine|client-[a-z-]+|folder-lock|offline-[a-z-]+)\.ts$/;

/** Entry points of other surfaces, which the command line may start. */
const FRONT_DOOR = /^src\/surfaces\/(mcp|board|claude-code)\/main\.ts$/;

/** What domain logic is made of. A surface that needs it calls a service instead. */
const RUNS_PROGRAMS = /^src\/base\/shell\/(bash|git|parent-shell|program)\.ts$/;
const WORKS_ON_REPOSITORY = ['work/git', 'work/worktree', 'work/checks', 'work/merge-queue'];
const WORKTREE_SERVICES = /^src\/work\/worktree\/(checkout\/check|cleanup\/inventory|diff\/task-(diff|work))\.ts$/;

/** Packages that parse a request or render a response. Only surfaces import them. */
const SURFACE_PACKAGES =
  /^(commander|pino|preact|refractor|string-width|@bomb\.sh|@clack|@modelcontextprotocol|@preact)(\/|$)/;

/** Besides those, surfaces import only these packages. */
const SHARED_PACKAGES = /^(node:|diff$|zod$)/;

/** Only surfaces write to the terminal, read the arguments or end the process. */
const TERMINAL = /^(console\.|process\.(argv|exit|exitCode|stderr|stdout)$)/;

/** These services also take their directory, input and interrupt signal as arguments. */
const CALLER_INDEPENDENT = ['integrations', 'runs'];
const CALLER_STATE = /^process\.(chdir|cwd|on|once|stdin)$/;

/** A command may run inside another program (`runCli`). Only these files, which need their own process, may end it. */
const OWNS_PROCESS =
  /^src\/surfaces\/cli\/(main|exit|run-in-terminal|entries\/sandbox|commands\/(agent|demo|node|up-supervisor))\.ts$/;

/** `runCli` replaces the streams of the global `process`. These would still use the original ones. */
const BYPASSES_STREAMS = /^((node:)?process$|console\.)/;
/** It captures what a package prints to the console. */
const COMPLETION = 'src/surfaces/cli/completion.ts';

/** Siblings must not import each other. */
const SIBLING = /^src\/siblings\/([^/]+)\//;

/** The adapters of a forge, and the one file outside their folder that may import them. */
const FORGE_ADAPTER = /^src\/integrations\/(github|gitlab)\//;
const FORGES = 'src/integrations/forges.ts';

const MAX_FILES_IN_DIRECTORY = 50;

/** Folders whose code must be deterministic, so that replicas agree and a seed can be replayed. */
const PURE_FOLDERS = [
  'base/values',
  'base/limits',
  'base/errors',
  'base/protocol',
  'consensus/raft',
  'domain',
  'prompts',
  'work/attempt/machine',
  'runs/host/machine',
];

/** Packages without input, output or a clock. */
const PURE_PACKAGES = ['zod', 'msgpackr/pack'];

const IMPURE_NAMES = new Set([
  'Date',
  'performance',
  'process',
  'Buffer',
  'console',
  'crypto',
  'globalThis',
  'global',
  'require',
  'setTimeout',
  'setInterval',
  'setImmediate',
  'queueMicrotask',
  'Promise',
  'PromiseLike',
  'fetch',
  // As a value: `const { random } = Math`.
  'Math',
  // Their results depend on the language of the machine, or on the garbage collector.
  'Intl',
  'WeakRef',
  'FinalizationRegistry',
]);

const IMPURE_MEMBERS = new Set([
  'Math.random',
  '.localeCompare',
  '.toLocaleString',
  '.toLocaleLowerCase',
  '.toLocaleUpperCase',
]);

/** The one file that may import functions of `node:fs` which change files: it refuses links that a repository can hold. */
const FILE_WRITER = 'src/base/shell/files.ts';
const CHANGES_FILES =
  /^node:fs(\/promises)?#(\*|append|ch(mod|own)|copy|cp|createWrite|l(chmod|chown|ink|utimes)|mk|open(?!dir)|rename|rm|symlink|truncate|unlink|utimes|writeFile)/;

/** The one file that may import a module which starts processes. */
const PROCESS_STARTER = 'src/base/shell/spawn.ts';
const STARTS_PROCESSES = /^(execa|(node:)?(child_process|cluster))$/;

/** Folder names that do not say what the folder contains. */
const VAGUE = /^(utils?|helpers?|common|misc|shared|lib)$/;

/**
 * All violations of these rules in `files`, sorted, as `path:line: problem, remedy`. Only TypeScript files under `src/`
 * are checked.
 */
export function violations(files: FileMap): readonly string[] {
  const sources = [...files]
    .filter(([path]) => path.startsWith('src/') && path.endsWith('.ts'))
    .map(([path, text]) => readSource(path, text));
  const paths = new Set(sources.map((source) => source.path));
  return [
    ...sources.flatMap((source) => [
      ...placeViolations(source),
      ...importViolations(source, paths),
      ...purityViolations(source),
      ...(layerOf(source.path) === SURFACE_LAYER ? surfaceViolations(source) : serviceViolations(source)),
      ...(layerOf(source.path) === SURFACE_LAYER ? runAccessViolations(source) : []),
      ...secondPathViolations(source),
      ...clientNameViolations(source),
      ...levelViolations(source),
      ...commandViolations(source),
      ...superclassViolations(source),
      ...fileWriteViolations(source),
      ...processStartViolations(source),
      ...wordingViolations(source.syntax),
    ]),
    ...crowdedDirectories([...paths]),
    ...cycles(sources),
    ...ambiguousTypes(sources),
  ].sort();
}

function placeViolations({ path }: Source): readonly string[] {
  const parts = path.split('/').slice(1);
  const folders = parts.slice(0, -1);
  const file = parts.at(-1) ?? '';
  const found: string[] = [];
  if (file === 'index.ts' && path !== INDEX) found.push(`${path}: only ${INDEX} may be called so`);
  for (const name of [...folders, file.replace(/\.ts$/, '')]) {
    if (VAGUE.test(name)) found.push(`${path}: "${name}" says nothing; name it after what it is about`);
  }
  if (layerOf(path) === undefined && path !== INDEX) {
    found.push(`${path}: in no layer; move it into a directory of LAYERS`);
  }
  if (innerPartOf(path)?.layer === -1) found.push(`${path}: in no layer; move it into a directory of INNER_LAYERS`);
  return found;
}

/** The exported types of runs and attempts that share their name with another. The library's `Run` wraps that of `runs/`. */
function ambiguousTypes(sources: readonly Source[]): readonly string[] {
  const types = sources.flatMap(({ path, syntax }) =>
    [...syntax.text.matchAll(/^export (?:type|interface|class) (\w+)/gm)].map(([, name]) => ({ name, path })),
  );
  return types.flatMap(({ name, path }) => {
    if (name === 'Run' || !/^src\/(?:runs|work\/attempt)\//.test(path)) return [];
    const other = types.find((one) => one.name === name && one.path !== path);
    return other === undefined ? [] : `${path}: ${name} is also a type of ${other.path}; rename one of them`;
  });
}

function crowdedDirectories(paths: readonly string[]): readonly string[] {
  const counts = new Map<string, number>();
  for (const directory of paths.map(dirname)) counts.set(directory, (counts.get(directory) ?? 0) + 1);
  return [...counts]
    .filter(([, count]) => count > MAX_FILES_IN_DIRECTORY)
    .map(([directory, count]) => `${directory}: ${count} files; group them, ${MAX_FILES_IN_DIRECTORY} is the ceiling`);
}

function importViolations(source: Source, paths: ReadonlySet<string>): readonly string[] {
  return source.imports.flatMap(({ line, name }) => {
    const target = resolveImport(source.path, name);
    if (target === undefined) return [];
    const why = paths.has(target)
      ? (forbidden(source.path, target) ?? wrongForm(source.path, { name, target }))
      : 'no such file under src/';
    return why === undefined ? [] : [`${source.path}:${line}: imports ${target}: ${why}`];
  });
}

/** Imports across the top-level directories start with `#`, so that the layers can be read from them. */
function wrongForm(from: string, { name, target }: Record<'name' | 'target', string>): string | undefined {
  const isAcross = from.split('/')[1] !== target.split('/')[1];
  if (isAcross === name.startsWith('#')) return undefined;
  return isAcross ? `write it as ${target.replace('src/', '#')}` : 'write it as a relative path';
}

/** Why `from` may not import `target`; `undefined` if it may. */
function forbidden(from: string, target: string): string | undefined {
  if (from === INDEX) return undefined;
  if (target === INDEX) return 'the public surface is for people outside';
  return (
    forbiddenBetweenSiblings(from, target) ??
    forbiddenForge(from, target) ??
    forbiddenInsideFolder(from, target) ??
    forbiddenBetweenFolders(from, target)
  );
}

function forbiddenForge(from: string, target: string): string | undefined {
  const [here, there] = [from, target].map((path) => FORGE_ADAPTER.exec(path)?.[1]);
  if (there === undefined || here === there || from === FORGES) return undefined;
  return `${there} is seen through its ports; ${FORGES} selects the adapter`;
}

function forbiddenInsideFolder(from: string, target: string): string | undefined {
  const [here, there] = [from, target].map(innerPartOf);
  if (here === undefined || there === undefined || here.folder !== there.folder) return undefined;
  if (here.name === there.name || there.layer < here.layer) return undefined;
  return `${there.folder}/${there.name} is not below ${here.folder}/${here.name}`;
}

/** The part of a folder of `INNER_LAYERS` that contains `path`. The layer is -1 for a part that the table lacks. */
function innerPartOf(path: string): { folder: string; name: string; layer: number } | undefined {
  const [folder, layers] = Object.entries(INNER_LAYERS).find(([one]) => path.startsWith(`src/${one}/`)) ?? [];
  if (folder === undefined || layers === undefined || DESCRIPTOR.test(path)) return undefined;
  const [name = ''] = path.slice(`src/${folder}/`.length).split('/');
  return { folder, name, layer: layers.findIndex((names) => names.includes(name)) };
}

function forbiddenBetweenSiblings(from: string, target: string): string | undefined {
  const [here, there] = [from, target].map((path) => SIBLING.exec(path)?.[1]);
  if (here === undefined || there === undefined || here === there) return undefined;
  return `${here} and ${there} know each other only through the swarm`;
}

function forbiddenBetweenFolders(from: string, target: string): string | undefined {
  const [here, there] = [folderOf(from), folderOf(target)];
  const [layer, targetLayer] = [layerOf(from), layerOf(target)];
  if (here === there || layer === undefined || targetLayer === undefined) return undefined;
  if (targetLayer > layer) return `${there} is above ${here}`;
  if (here === COMPOSE) return undefined;
  if (here === 'domain' && there?.startsWith('consensus/')) return 'the domain does not depend on how it is replicated';
  if (here === 'surfaces/cli' && FRONT_DOOR.test(target)) return undefined;
  if (targetLayer === layer) return `${here} and ${there} are in the same layer`;
  if (there === 'consensus/raft' && layer >= SIBLING_LAYER) return 'surfaces and siblings see the log through swarm/';
  if (ADAPTERS.includes(there ?? '') && !OPEN_TO_ALL.test(target)) {
    return `${here} sees ${there} through its port; src/${COMPOSE} wires the adapter`;
  }
  return undefined;
}

function purityViolations({ path, imports, names, members, keywords }: Source): readonly string[] {
  const folder = PURE_FOLDERS.find((one) => path.startsWith(`src/${one}/`));
  if (folder === undefined) return [];
  const outside = imports.filter(
    ({ name }) => resolveImport(path, name) === undefined && !PURE_PACKAGES.includes(name),
  );
  const found = [
    ...outside,
    ...keywords,
    ...names.filter(({ name }) => IMPURE_NAMES.has(name)),
    ...members.filter(({ name }) => IMPURE_MEMBERS.has(name)),
  ];
  return found.map(({ line, name }) => `${path}:${line}: ${name}: ${folder}/ is pure; pass it in`);
}

function surfaceViolations({ path, imports }: Source): readonly string[] {
  const isDomain = (name: string): boolean => {
    const target = resolveImport(path, name);
    if (target === undefined)
      return ![SURFACE_PACKAGES, SHARED_PACKAGES, STARTS_PROCESSES].some((rule) => rule.test(name));
    if (WORKTREE_SERVICES.test(target)) return false;
    return RUNS_PROGRAMS.test(target) || WORKS_ON_REPOSITORY.includes(folderOf(target) ?? '');
  };
  return imports
    .filter(({ name }) => isDomain(name))
    .map(({ line, name }) => `${path}:${line}: ${name}: domain logic in a surface; move it to a service`);
}

function serviceViolations({ path, imports, members }: Source): readonly string[] {
  const folder = folderOf(path) ?? '';
  // `purityViolations` is stricter.
  if (PURE_FOLDERS.includes(folder)) return [];
  const found = [
    ...imports.filter(({ name }) => SURFACE_PACKAGES.test(name)),
    ...members.filter(
      ({ name }) => TERMINAL.test(name) || (CALLER_INDEPENDENT.includes(folder) && CALLER_STATE.test(name)),
    ),
  ];
  return found.map(({ line, name }) => `${path}:${line}: ${name}: belongs in a surface; use arguments and events`);
}

function commandViolations({ path, imports, members }: Source): readonly string[] {
  if (folderOf(path) !== 'surfaces/cli') return [];
  const exits = OWNS_PROCESS.test(path) ? [] : members.filter(({ name }) => name === 'process.exit');
  const bypasses =
    path === COMPLETION ? [] : [...imports, ...members].filter(({ name }) => BYPASSES_STREAMS.test(name));
  return [
    ...exits.map(({ line, name }) => `${path}:${line}: ${name}: would end the caller of runCli; set process.exitCode`),
    ...bypasses.map(
      ({ line, name }) => `${path}:${line}: ${name}: bypasses the streams of runCli; use the global process`,
    ),
  ];
}

function superclassViolations({ path, superclasses }: Source): readonly string[] {
  return superclasses
    .filter(({ name }) => name !== 'Error')
    .map(({ line, name }) => `${path}:${line}: extends ${name}: no class hierarchies; compose instead`);
}

function fileWriteViolations({ path, imported }: Source): readonly string[] {
  if (path === FILE_WRITER) return [];
  return imported
    .filter(({ name }) => CHANGES_FILES.test(name))
    .map(({ line, name }) => `${path}:${line}: ${name}: import it from ${FILE_WRITER}, which refuses links`);
}

function processStartViolations({ path, imports }: Source): readonly string[] {
  if (path === PROCESS_STARTER) return [];
  return imports
    .filter(({ name }) => STARTS_PROCESSES.test(name))
    .map(({ line, name }) => `${path}:${line}: ${name}: start processes through ${PROCESS_STARTER}`);
}

/** At least one cycle of every knot of imports, told from its first file in the alphabet. */
function cycles(sources: readonly Source[]): readonly string[] {
  const edges = new Map(
    sources.map(({ path, imports }) => [path, imports.flatMap(({ name }) => resolveImport(path, name) ?? []).sort()]),
  );
  const found = new Set<string>();
  const done = new Set<string>();
  const trail: string[] = [];
  const walk = (path: string): void => {
    const start = trail.indexOf(path);
    if (start >= 0) found.add(cycleText(trail.slice(start)));
    if (start >= 0 || done.has(path)) return;
    trail.push(path);
    for (const next of edges.get(path) ?? []) walk(next);
    trail.pop();
    done.add(path);
  };
  for (const path of [...edges.keys()].sort()) walk(path);
  return [...found];
}

function cycleText(loop: readonly string[]): string {
  const first = loop.indexOf([...loop].sort()[0] ?? '');
  const turned = [...loop.slice(first), ...loop.slice(0, first)];
  return `import cycle: ${[...turned, turned[0]].join(' → ')}`;
}

/** The entry of `LAYERS` that contains a file: `consensus/raft` for `src/consensus/raft/log.ts`. */
function folderOf(path: string): string | undefined {
  if (DESCRIPTOR.test(path)) return 'work/clients';
  return LAYERS.flat().find((folder) => `${path}/`.startsWith(`src/${folder}/`));
}

function layerOf(path: string): number | undefined {
  const folder = folderOf(path);
  const layer = LAYERS.findIndex((folders) => folder !== undefined && folders.includes(folder));
  return layer < 0 ? undefined : layer;
}
