/** Detects the commands of Deno projects. */
import { type ParseError, parse } from 'jsonc-parser';
import { tableAt } from '#base/values/table.ts';
import {
  type Detections,
  type Ecosystem,
  found,
  manifestPath,
  neither,
  notInstalled,
  type PackageRoot,
} from './ecosystem.ts';
import { testScriptOf } from './node-scripts.ts';

export const deno: Ecosystem = { language: 'JavaScript', manifests: ['deno.json', 'deno.jsonc'], detect };

/** Matches the files that `deno test` finds by itself. */
const TEST_FILE = /(?:(?:^|[/._])test|(?:^|\/)__tests__\/.*)\.(?:m?[jt]s|[jt]sx)$/;

async function detect(site: PackageRoot): Promise<Detections> {
  const { tree, directory } = site;
  const path = manifestPath(site);
  const errors: ParseError[] = [];
  const settings = parse(await tree.read(directory, site.manifest), errors, { allowTrailingComma: true });
  if (errors.length > 0) return neither(`${path} is not valid JSON`);
  // A task is a command, or an object with a command, dependencies or both.
  const tasks = Object.entries(tableAt(settings, 'tasks') ?? {});
  const commandOf = (one: unknown): unknown => (typeof one === 'string' ? one : (tableAt(one)?.command ?? 'deno task'));
  const task = testScriptOf({ scripts: Object.fromEntries(tasks.map(([name, one]) => [name, commandOf(one)])) });
  // A package of npm may have the file only to publish on JSR. Its tests are then written for another runner.
  const hasTests = !tree.has(directory, 'package.json') && tree.below(directory).some((file) => TEST_FILE.test(file));
  if (task.kind !== 'found' && !hasTests) return neither(`${path} has no task that runs tests once`);
  if (!site.isInstalled('deno')) return notInstalled('deno', path);
  return {
    setup: found(directory, `deno install${tree.has(directory, 'deno.lock') ? ' --frozen' : ''}`, path),
    // Without `-A`, a test fails as soon as it reads a file or a variable.
    verify:
      task.kind === 'found'
        ? found(directory, `deno task ${task.name}`, `task "${task.name}" in ${path}`)
        : found(directory, 'deno test -A', `${path} and its test files`),
  };
}
