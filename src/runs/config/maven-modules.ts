/**
 * Recognizes a `verify` that takes the project's own modules from Maven's local repository. All checkouts share that, so
 * the `mvn install` of another task can replace them with other code.
 */
import { posix } from 'node:path';
import { shellWord } from '#base/values/shell-word.ts';
import { findReactorRoot } from './detect/maven.ts';
import { GitTree } from './detect/tree.ts';

interface Commands {
  readonly setup?: string | undefined;
  readonly verify?: string | undefined;
  /** Where they run, relative to the top of the repository. */
  readonly directory?: string | undefined;
}

/** Matches the start of an option that selects a local repository inside the checkout. */
const OWN_REPOSITORY = /-Dmaven\.repo\.local=["']?(?:\$\{?PWD|\$\(pwd\)|[\w.])/;

const WARNING = `verify can take your modules from Maven's shared repository, where another task's "mvn install" can make broken code pass`;

/** A warning with the safe commands; undefined if `verify` builds the modules that it needs. Scripts that it calls are not read. */
export async function warnOfSharedModules(repository: string, commands: Commands): Promise<string | undefined> {
  const { directory = '.', setup = '', verify = '' } = commands;
  if (!verify.includes('mvn')) return undefined;
  const tree = await GitTree.open(repository);
  if (OWN_REPOSITORY.test(verify + (await tree.read('.', '.mvn/maven.config')))) return undefined;
  const calls = await listCalls(verify, directory);
  const fixes = (await Promise.all(calls.map((call) => withNeededModules(call, tree)))).flat();
  if (fixes.length > 0) return `${WARNING}. Build them in the same call: ${fixes.join(' and ')}`;
  // Projects without a common parent can use each other only through a repository.
  const installs = [...(await listCalls(setup, directory)), ...calls].filter(({ words }) => words.includes('install'));
  if (!installs.some(({ project }) => calls.some((call) => call.project !== project))) return undefined;
  return `${WARNING}. Start setup and verify with: export MAVEN_OPTS="\${MAVEN_OPTS-} -Dmaven.repo.local=$PWD/.m2"`;
}

/** A call of Maven. `words` lack the option `-f`, which selects the directory `project` in place of `cwd`. */
interface MavenCall extends Record<'cwd' | 'project', string> {
  readonly words: readonly string[];
}

async function listCalls(script: string, directory: string): Promise<readonly MavenCall[]> {
  const { commandsOf } = await import('#work/checks/weakened/shell.ts');
  return commandsOf(script, { errexit: false, pipefail: false }).flatMap(({ directories, words }) => {
    const program = words.findIndex((word) => /(?:^|\/)mvnw?$/.test(word));
    if (program === -1) return [];
    const cwd = posix.join('.', directory, ...directories, '.');
    const at = words.findIndex((word, index) => index > program && /^(?:-f|--file)$/.test(word));
    if (at === -1) return { words, cwd, project: cwd };
    return {
      words: words.toSpliced(at, 2),
      cwd,
      project: posix.join(cwd, words[at + 1]?.replace(/[^/]*\.xml$/, '') ?? '', '.'),
    };
  });
}

/** The quoted command that also builds the modules on which the selected ones depend; none if the call does so already. */
async function withNeededModules({ cwd, project, words }: MavenCall, tree: GitTree): Promise<readonly string[]> {
  const root = await findReactorRoot({ tree, directory: project });
  const has = (option: RegExp): boolean => words.some((word) => option.test(word));
  const selects = has(/^(?:-pl|--projects)(?:=|$)/);
  if (root === project && (!selects || has(/^(?:-am|--also-make)$/))) return [];
  const reactor = root === cwd ? [] : ['-f', posix.join(posix.relative(cwd, root), 'pom.xml')];
  const module = selects ? [] : ['-pl', posix.relative(root, project)];
  // The other modules have none of the selected tests.
  const lenient = has(/^-Dtest=/) ? ['-Dsurefire.failIfNoSpecifiedTests=false'] : [];
  return [`"${[...words, ...reactor, ...module, '-am', ...lenient].map(shellWord).join(' ')}"`];
}
