import { readdirSync, readFileSync } from 'node:fs';

/** `quick` is `npm test`, `gate` is `.ci/run`, and `full` is `.ci/run --full`. Each includes those before it. */
export type Tier = 'quick' | 'gate' | 'full';

/** The projects of `vitest.config.ts` that a path selects, and the tier of their files. The first match counts. */
const SUITES = [
  { path: /^test\/e2e\/smoke\//, project: 'smoke', tier: 'quick' },
  { path: /^test\/e2e\/browser\//, project: 'board', tier: 'gate' },
  { path: /^test\/e2e\/agent-clients\//, project: 'client', tier: 'gate' },
  { path: /^test\/e2e\/install\//, project: 'install', tier: 'gate' },
  { path: /^test\/e2e\/etcd\//, project: 'etcd', tier: 'gate' },
  { path: /^test\/e2e\/filters\//, project: 'filters', tier: 'gate' },
  { path: /^test\/e2e\/forge\//, project: 'forge', tier: 'gate' },
  { path: /^test\/e2e\/sandbox\//, project: 'sandbox', tier: 'gate' },
  { path: /^test\/e2e\//, project: 'stories', tier: 'gate' },
  { path: /^test\/correctness\/conformance\//, project: 'conformance', tier: 'gate' },
  { path: /^test\/correctness\/mutants\/mutants\./, project: 'mutants', tier: 'gate' },
  { path: /^test\/correctness\/(chaos|repositories)\//, project: 'chaos', tier: 'full' },
  { path: /^test\/correctness\/faults\//, project: 'faults', tier: 'full' },
  { path: /^test\/correctness\/simulation\/seeds\//, project: 'seeds', tier: 'full' },
  { path: /^test\/security\/attacks\/swarm\./, project: 'attacks', tier: 'full' },
] as const;

/** Each test file is in one of them, and `npm test` or one suite of `npm run suite` runs each. */
export type ProjectName = (typeof SUITES)[number]['project'] | 'unit' | 'isolated' | 'slow' | 'slow-isolated';

/** Only the mutant runner starts it, with a bug planted. */
export const MUTANT_TARGET = 'test/correctness/mutants/simulator.test.ts';

/** Tests that replace modules, methods or clocks, or compare objects that others change, cannot share modules with others. */
const NEEDS_ISOLATION = /\bvi\.(mock|spyOn|useFakeTimers)\(|\bfreezeClock\(|\bHostedStory\b|message-codec/;

function suiteOf(path: string): (typeof SUITES)[number] | undefined {
  return SUITES.find((suite) => suite.path.test(path));
}

/** The first tier that runs a file: the one in its name, or else that of its directory. `path` starts with `test/`. */
export function tierOf(path: string): Tier {
  if (path.endsWith('.full.test.ts')) return 'full';
  if (path.endsWith('.gate.test.ts')) return 'gate';
  return suiteOf(path)?.tier ?? 'quick';
}

/** `text` is the content of the file. */
export function projectOf(path: string, text: string): ProjectName {
  const suite = suiteOf(path);
  if (suite !== undefined) return suite.project;
  const isQuick = tierOf(path) === 'quick';
  if (NEEDS_ISOLATION.test(text)) return isQuick ? 'isolated' : 'slow-isolated';
  return isQuick ? 'unit' : 'slow';
}

/** The test files of a tier that run on this system, with their project. */
export function testFiles(tier: 'gate' | 'full'): readonly { readonly path: string; readonly project: ProjectName }[] {
  return readdirSync('test', { recursive: true, encoding: 'utf8' })
    .map((name) => `test/${name}`)
    .filter((path) => path.endsWith('.test.ts') && path !== MUTANT_TARGET)
    .filter((path) => tier === 'full' || tierOf(path) !== 'full')
    .filter((path) => process.platform === 'linux' || !path.includes('.linux.'))
    .map((path) => ({ path, project: projectOf(path, readFileSync(path, 'utf8')) }));
}
