/** Chooses `setup` and `verify` from the committed files of a repository. Nothing in it is executed. */
import { existsSync, realpathSync } from 'node:fs';
import { join, posix, relative } from 'node:path';
import { upwardsFrom } from '#base/shell/parent-directories.ts';
import { findProgram } from '#base/shell/parent-shell.ts';
import { absolutePath } from '#base/shell/program.ts';
import { present } from '#base/values/present.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { findRepository } from '#work/worktree/checkout/check.ts';
import { cargo } from './cargo.ts';
import type { DetectedSetting } from './choice.ts';
import { compareWithCi } from './ci-checks.ts';
import { AUXILIARY, findUntestedParts, type TestedProject } from './coverage.ts';
import { deno } from './deno.ts';
import type { DetectedStep, Detection, Detections, Ecosystem, PackageRoot, Variant } from './ecosystem.ts';
import { go } from './go.ts';
import { gradle } from './gradle.ts';
import { make } from './make.ts';
import { maven } from './maven.ts';
import { node } from './node.ts';
import { findOtherTests } from './other-tests.ts';
import { python } from './python.ts';
import { GitTree } from './tree.ts';

const LANGUAGES: readonly Ecosystem[] = [node, deno, python, cargo, go, maven, gradle];
const MANIFESTS = [
  ...['package.json', 'deno.json', 'pyproject.toml', 'requirements.txt', 'Cargo.toml', 'go.mod'],
  ...['pom.xml', 'build.gradle', 'build.gradle.kts', 'Makefile'],
];

/** The most projects side by side that are examined. With more, the user has to say which matter. */
const MAX_SUBPROJECTS = 4;

type Project = Detections & TestedProject;

interface Search extends Pick<PackageRoot, 'isInstalled' | 'tree' | 'variants'> {
  /** The directory in which the commands will start. */
  readonly start: string;
}

/**
 * The choices for `setup` and `verify`, in that order, for tasks that work in `directory`. `environment` has the `PATH`
 * of the workers. Each of `variants` changes the commands of the projects to which it applies. The files are those of
 * `commit`, by default `HEAD`.
 *
 * @throws SwarmError BAD_INPUT if `directory` is not in a git repository.
 */
export async function detectCommands(
  directory: string,
  environment: NodeJS.ProcessEnv = process.env,
  variants: readonly Variant[] = [],
  commit?: string,
): Promise<DetectedSetting[]> {
  const repository = await findRepository(directory);
  const start = relative(repository, realpathSync.native(directory)) || '.';
  const tree = await GitTree.open(repository, commit);
  const lookup = { cwd: '/', environment: { PATH: absolutePath(environment.PATH) } };
  const isInstalled = (program: string): boolean => 'path' in findProgram({ ...lookup, program });
  const { projects, remarks } = await findProjects({ tree, start, isInstalled, variants });
  const uncommitted = MANIFESTS.filter((name) => !tree.has(start, name) && existsSync(join(directory, name)));
  if (uncommitted.length > 0) remarks.push(`not committed, and so not in worktrees: ${uncommitted.join(', ')}`);
  if (projects.length + remarks.length === 0) remarks.push(`found none of ${MANIFESTS.join(', ')}`);
  const tested = projects.filter(hasTests);
  const leftOut = [...findUntestedParts(tree, start, tested), ...(await findOtherTests(tree, tested))];
  const ci = await compareWithCi(tree, {
    projects: tested.flatMap(({ language, verify }) => verify.steps.slice(-1).map((test) => ({ language, test }))),
    format: (step) => commandLine([step], start) ?? '',
  });
  return (['setup', 'verify'] as const).map((what) => {
    const findings = projects.map((project) => project[what]);
    const value = commandLine(
      findings.flatMap(({ steps }) => steps),
      start,
    );
    const reason = reasonOf(findings, what === 'verify' || value === null ? remarks : []);
    if (what === 'setup') return { what, value, reason };
    if (leftOut.length === 0) return { what, value, reason, ...present({ ci }) };
    return { what, value, reason: `${reason}; no test command for ${leftOut.join(', ')}`, leftOut, ...present({ ci }) };
  });
}

/** The projects in the nearest directory at or above the start that has one; if they have no tests, also those below it. */
async function findProjects(search: Search): Promise<{ projects: Project[]; remarks: string[] }> {
  const { start, tree } = search;
  const projects: Project[] = [];
  const hasManifest = (directory: string): boolean =>
    LANGUAGES.some(({ manifests }) => manifests.some((name) => tree.has(directory, name)));
  for (const directory of upwardsFrom(start)) {
    projects.push(...(await projectsIn(directory, search)));
    if (hasManifest(directory) || projects.some(hasTests)) break;
  }
  if (projects.some(hasTests)) return { projects, remarks: [] };
  const names = new Set(tree.below(start).flatMap((path) => (path.includes('/') ? path.split('/', 1) : [])));
  const children = [...names]
    .filter((name) => !AUXILIARY.test(name))
    .map((name) => posix.join(start, name))
    .filter(hasManifest);
  if (children.length > MAX_SUBPROJECTS) {
    return { projects, remarks: [`${children.length} subdirectories have separate projects`] };
  }
  for (const child of children) projects.push(...(await projectsIn(child, search)));
  return { projects, remarks: [] };
}

/**
 * Detects the projects in one directory. A Makefile counts only if no language has tests: its targets often need more
 * than the language's own tools.
 */
async function projectsIn(directory: string, { start, ...search }: Search): Promise<Project[]> {
  const from = upwardsFrom(start).includes(directory) ? start : directory;
  const detect = async (ecosystem: Ecosystem): Promise<Project[]> => {
    const manifest = ecosystem.manifests.find((name) => search.tree.has(directory, name));
    if (manifest === undefined) return [];
    const findings = await ecosystem.detect({ ...search, directory, from, manifest });
    return [{ ...findings, directory, language: ecosystem.language }];
  };
  const projects = (await Promise.all(LANGUAGES.map(detect))).flat();
  return projects.some(hasTests) ? projects : [...projects, ...(await detect(make))];
}

function hasTests({ verify }: Detections): boolean {
  return verify.steps.length > 0;
}

function commandLine(steps: readonly DetectedStep[], start: string): string | null {
  const commands = steps.map(({ command, directory }) => {
    const path = posix.relative(`/${start}`, `/${directory}`);
    // With `./`, the name is neither an option nor looked up in CDPATH.
    return path === '' ? command : `(cd ${shellWord(/^\.\.(?:\/|$)/.test(path) ? path : `./${path}`)} && ${command})`;
  });
  return [...new Set(commands)].join(' && ') || null;
}

/** The evidence for the commands, then what they leave out. */
function reasonOf(findings: readonly Detection[], remarks: readonly string[]): string {
  const used = findings.filter(({ steps }) => steps.length > 0);
  const unused = findings.filter(({ steps }) => steps.length === 0);
  return [...new Set([...[...used, ...unused].map(({ reason }) => reason), ...remarks])].join('; ');
}
