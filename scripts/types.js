// Makes dist/index.d.ts: all types of the public API in one file that imports no package, so that a consumer's compilation
// does not depend on the types of our dependencies.
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/**
 * Writes `target` unless it is newer than its sources.
 *
 * @param {string} entry what tsc declares for `src/index.ts`, beside the declarations of the other sources
 * @param {string} target
 * @throws Error when a public type needs a package
 */
export async function writeTypes(entry, target) {
  const made = statSync(target, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const resolveId = (name, from = entry) => declarationOf(name, { from, top: dirname(entry) });
  if ([...reachableFrom(entry, resolveId)].every((file) => statSync(file).mtimeMs < made)) return;
  // Loaded here, because most builds change no public type.
  const [{ rollup }, { dts }] = await Promise.all([import('rollup'), import('rollup-plugin-dts')]);
  const bundle = await rollup({
    input: entry,
    external: (id) => /^[^.#/]/.test(id),
    plugins: [{ name: 'declarations', resolveId }, dts()],
  });
  const { output } = await bundle.generate({ format: 'es' });
  const types = await withoutSchemas(await withPlainTaskIds(output[0].code));
  const packages = importsIn(types).filter((name) => !name.startsWith('node:'));
  if (packages.length > 0) {
    throw new Error(
      `public types must not import packages, but import ${packages.join(', ')}; declare the exports of src/index.ts without them`,
    );
  }
  writeFileSync(target, types);
}

function importsIn(declarations) {
  return [...declarations.matchAll(/(?:from |import\()['"]([^'"]+)['"]/g)].map(([, name]) => name);
}

/** The declarations that an import in the file `from` refers to, below `top`. Undefined for a package. */
function declarationOf(name, { from, top }) {
  if (!/^[.#]/.test(name)) return undefined;
  return join(name.startsWith('#') ? top : dirname(from), name.replace(/^#/, '').replace(/\.ts$/, '.d.ts'));
}

function reachableFrom(file, resolveId, found = new Set()) {
  if (found.has(file)) return found;
  found.add(file);
  for (const name of importsIn(readFileSync(file, 'utf8'))) {
    const imported = resolveId(name, file);
    if (imported !== undefined) reachableFrom(imported, resolveId, found);
  }
  return found;
}

/** The forms of a task id in `src/base/values/ids.ts`, and the type parameter that selects one. */
const TASK_ID = /^(Bare|Full|Task)?Id$/;

/** Writes `string` for every form of a task id, and removes the parameter `Id`, which must be the last of its type. */
async function withPlainTaskIds(code) {
  const { default: ts } = await import('@typescript/typescript6');
  const source = ts.createSourceFile('index.d.ts', code, ts.ScriptTarget.Latest, true);
  const isId = (name) => name !== undefined && TASK_ID.test(name.getText());
  const generic = source.statements.filter(({ typeParameters }) => isId(typeParameters?.at(-1).name));
  const arities = new Map(generic.map(({ name, typeParameters }) => [name.text, typeParameters.length]));
  const edits = [];
  const visit = (node) => {
    if (ts.isTypeAliasDeclaration(node) && isId(node.name)) return void edits.push([node.pos, node.end, '']);
    if (ts.isTypeReferenceNode(node) && isId(node)) return void edits.push([node.getStart(), node.end, 'string']);
    const list = node.typeParameters ?? node.typeArguments;
    const hasId =
      list !== undefined && list.length === arities.get((node.name ?? node.typeName ?? node.expression)?.getText());
    if (hasId) edits.push(list.length === 1 ? [list.pos - 1, list.end + 1, ''] : [list.at(-2).end, list.end, '']);
    ts.forEachChild(node, (child) => void (hasId && child === list.at(-1) ? undefined : visit(child)));
  };
  visit(source);
  // From the end, so that earlier positions stay valid.
  edits.sort(([a], [b]) => b - a);
  return edits.reduce((text, [start, end, replacement]) => text.slice(0, start) + replacement + text.slice(end), code);
}

/** Replaces types inferred from zod schemas by their definition, and removes the schemas. */
async function withoutSchemas(code) {
  const { default: ts } = await import('@typescript/typescript6');
  // The compiler resolves zod from this path; the file itself is never written.
  const path = join(import.meta.dirname, 'index.d.ts');
  const source = ts.createSourceFile(path, code, ts.ScriptTarget.Latest, true);
  const options = {
    module: ts.ModuleKind.NodeNext,
    strict: true,
    exactOptionalPropertyTypes: true,
    types: [],
  };
  const host = ts.createCompilerHost(options);
  const { getSourceFile } = host;
  host.getSourceFile = (name, ...rest) => (name === path ? source : getSourceFile(name, ...rest));
  const checker = ts.createProgram([path], options, host).getTypeChecker();
  const printer = ts.createPrinter();
  const flags =
    ts.NodeBuilderFlags.InTypeAlias |
    ts.NodeBuilderFlags.NoTruncation |
    ts.NodeBuilderFlags.MultilineObjectLiterals |
    ts.NodeBuilderFlags.UseSingleQuotesForStringLiteralType;

  let types = code;
  // From the end, so that earlier positions stay valid.
  for (const statement of source.statements.toReversed()) {
    if (!/\bz\.|from 'zod'/.test(statement.getText())) continue;
    let replacement = '';
    if (ts.isTypeAliasDeclaration(statement)) {
      const type = checker.typeToTypeNode(checker.getTypeAtLocation(statement), statement, flags);
      replacement = `type ${statement.name.text} = ${printer.printNode(ts.EmitHint.Unspecified, type, source)};`;
    }
    types = types.slice(0, statement.getStart()) + replacement + types.slice(statement.getEnd());
  }
  return types;
}
