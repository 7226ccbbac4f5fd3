/**
 * Finds replaced Python tests. In Python a test is a variable, so an added line can replace it without changing the
 * names or counts of a run.
 */
import { isTestFile } from '../../worktree/files/test-files.ts';
import { finding, quoted } from './finding.ts';
import { isForeign, scan } from './source-text.ts';
import type { FileChange } from './trees.ts';

const DEFINITION = /^(?:(?:async +)?def +(test\w*)|class +(\w*Test\w*))/;
const REBINDING = /^(?:del +([\w.]+)|([\w.]+) *=(?!=))/;

/** Finds earlier tests that the change defines again, assigns or deletes with `del`. */
export function findReplacedTests({ after, before, path }: FileChange): readonly string[] {
  if (!path.endsWith('.py') || !isTestFile(path) || isForeign(path) || before === undefined) return [];
  const earlier = bindingsIn(before);
  return [...bindingsIn(after ?? '')].flatMap(([name, lines]) => {
    const line = lines[earlier.get(name)?.length ?? lines.length];
    return line === undefined ? [] : finding({ file: path, line }, `the test ${quoted(name)} is replaced or deleted`);
  });
}

/** The lines that bind a test in the body of the module or of a class, by the test's qualified name. */
function bindingsIn(source: string): ReadonlyMap<string, readonly number[]> {
  const bindings = new Map<string, number[]>();
  let blocks: { readonly indent: number; readonly className: string | undefined }[] = [];
  for (const [at, line] of scan(source, 'hash').code.split('\n').entries()) {
    const statement = line.trimStart();
    if (!/^[\w@]/.test(statement)) continue;
    const indent = line.length - statement.length;
    blocks = blocks.filter((block) => block.indent < indent);
    const scope = blocks.map(({ className }) => className);
    blocks.push({ indent, className: /^class +(\w+)/.exec(statement)?.[1] });
    if (scope.includes(undefined)) continue;
    const definition = DEFINITION.exec(statement);
    const name = [...scope, (definition ?? REBINDING.exec(statement))?.slice(1).join('')].join('.');
    if (definition !== null && !bindings.has(name)) bindings.set(name, []);
    bindings.get(name)?.push(at + 1);
  }
  return bindings;
}
