import { join } from 'node:path';
import ts from '@typescript/typescript6';

/** The kinds of `TaskCommand` according to the types of a built release. */
export function commandKinds(folder: string): readonly string[] {
  const entry = join(folder, 'dist/index.d.ts');
  const program = ts.createProgram([entry], {
    module: ts.ModuleKind.NodeNext,
    skipLibCheck: true,
    types: [],
  });
  const checker = program.getTypeChecker();
  const file = program.getSourceFile(entry);
  const module = file && checker.getSymbolAtLocation(file);
  const exported = module && checker.getExportsOfModule(module).find(({ name }) => name === 'TaskCommand');
  if (exported === undefined) throw new Error(`${entry} exports no TaskCommand`);
  const command = checker.getDeclaredTypeOfSymbol(checker.getAliasedSymbol(exported));
  const kind = command.getProperty('kind');
  const type = kind && checker.getTypeOfSymbol(kind);
  const kinds = type?.isUnion() ? type.types.flatMap((one) => (one.isStringLiteral() ? one.value : [])) : [];
  if (kinds.length === 0) throw new Error(`${entry}: TaskCommand has no kinds`);
  return kinds.sort();
}
