/** Detects the commands in Makefiles. Included files and computed targets are not read. */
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

/** The detector for Makefiles. Their names are in the order in which GNU make tries them. */
export const make: Ecosystem = { manifests: ['GNUmakefile', 'makefile', 'Makefile'], detect };

const TEST_TARGETS = ['test', 'check', 'tests'];
/** The targets that can serve as `setup`. `install` is not one, because by convention it writes outside the project. */
const SETUP_TARGETS = ['setup', 'deps'];

/** The targets and prerequisites of a rule, but not of an assignment such as `test := 1` or `test: FLAGS = -v`. */
const RULE = /^(?!\t)([^:=#]+)::?(?![:=])([^=#;]*)(?:$|[#;])/;

const WORD = /\w[\w.-]*/g;

async function detect(site: PackageRoot): Promise<Detections> {
  const { tree, directory } = site;
  const path = manifestPath(site);
  const lines = linesOf(await tree.read(directory, site.manifest));
  const rules = lines.map((line) => RULE.exec(line)).filter((rule) => rule !== null);
  const words = (text = ''): string[] => text.trim().split(/\s+/);
  const targets = new Set(rules.flatMap(([, names]) => words(names)));
  const phony = new Set(rules.flatMap(([, names, needs]) => (names?.trim() === '.PHONY' ? words(needs) : [])));
  const test = TEST_TARGETS.find((name) => targets.has(name));
  if (test === undefined) return neither(`${path} has no target "test" or "check"`);
  if (!site.isInstalled('make')) return notInstalled('make', path);
  const run = (target: string) => {
    // With a file or directory of the same name, make would report that the target is up to date, and run nothing.
    const isShadowed = !phony.has(target) && tree.below(directory).some((file) => file.split('/')[0] === target);
    return found(directory, `make ${isShadowed ? '-B ' : ''}${target}`, `target "${target}" in ${path}`);
  };
  const setup = SETUP_TARGETS.find((name) => targets.has(name));
  return {
    setup: setup === undefined ? none(`${path} has no target "setup" or "deps"`) : run(setup),
    verify: run(test),
  };
}

/** The words of a Makefile's test target, and of the targets and variables that it names, directly or through others. */
export function wordsOfTestTarget(makefile: string): ReadonlySet<string> {
  const definitions = new Map<string, string>();
  let names: readonly string[] = [];
  for (const line of linesOf(makefile).map((one) => one.replace(/(?:^|\s)#.*/, ''))) {
    const defined = /^(?!\t)([^:=]+)[:=]/.exec(line)?.[1];
    if (defined !== undefined) names = defined.match(WORD) ?? [];
    for (const name of names) definitions.set(name, `${definitions.get(name) ?? ''} ${line}`);
  }
  const words = new Set(TEST_TARGETS.filter((name) => definitions.has(name)).slice(0, 1));
  // Grows during the loop.
  for (const word of words) for (const next of definitions.get(word)?.match(WORD) ?? []) words.add(next);
  return words;
}

function linesOf(makefile: string): readonly string[] {
  return makefile.replaceAll('\\\n', ' ').split('\n');
}
