import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import ts from '@typescript/typescript6';
import { afterAll, describe, expect, test } from 'vitest';
import { createProgram } from '#surfaces/cli/program.ts';
import { mismatches } from './breaks.ts';
import { missingCommands, treeOf } from './command-tree.ts';
import { LATEST_RELEASE, unpack } from './recording.ts';
import { type SurfaceFacts, variablesIn } from './surface.ts';
import { missingTools, readTools } from './tool-schema.ts';
import { missingExports } from './type-differences.ts';

const ROOT = resolve(import.meta.dirname, '../..');
const MAIN = join(ROOT, 'dist/bin/main.js');
const TYPES = join(ROOT, 'dist/index.d.ts');
/** A folder from which the recorded types can import our dependencies. */
const CACHE = join(ROOT, 'node_modules/.cache');

const OPTIONS: ts.CompilerOptions = {
  module: ts.ModuleKind.NodeNext,
  target: ts.ScriptTarget.ES2022,
  strict: true,
  exactOptionalPropertyTypes: true,
  noUncheckedIndexedAccess: true,
  allowImportingTsExtensions: true,
  noEmit: true,
  skipLibCheck: true,
  types: ['node'],
  paths: { 'raft-manager': [TYPES] },
};

// Each test lists what users have lost. Restore it, or name it in `breaks.ts`.
describe('programs and scripts written for the latest release', () => {
  mkdirSync(CACHE, { recursive: true });
  const folder = mkdtempSync(join(CACHE, `release-${LATEST_RELEASE}-`));
  afterAll(() => rmSync(folder, { recursive: true }));
  const then = unpack<SurfaceFacts>(LATEST_RELEASE, 'surface', folder);

  test('find every command with its arguments and options', async () => {
    expect(mismatches('commands', missingCommands(then.commands, treeOf(await createProgram())))).toEqual([]);
  });

  test('find every tool of the MCP server with its arguments and results', () => {
    const tools = execFileSync(process.execPath, [MAIN, 'mcp', '--print-tools'], { encoding: 'utf8' });
    expect(mismatches('tools', missingTools(then.tools, readTools(tools)))).toEqual([]);
  });

  test('find every environment variable', () => {
    const now = variablesIn(join(ROOT, 'src'));
    // The recording matches names in the source, and so includes these two private constants.
    const constants = ['CLAUDE_CODE_VARIABLES', 'CLAUDE_MODEL_NAMES'];
    const missing = then.variables.filter((name) => !now.includes(name) && !constants.includes(name));
    expect(mismatches('variables', missing)).toEqual([]);
  });

  test('compile: every export accepts and returns what it did', () => {
    const recorded = join(folder, 'dist/index.d.ts');
    const examples = readdirSync(join(folder, 'examples'), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.ts'))
      .map((name) => join(folder, 'examples', name));
    const program = ts.createProgram([recorded, TYPES, ...examples], OPTIONS);
    expect(mismatches('exports', missingExports(program, recorded, TYPES))).toEqual([]);
    const faults = examples.flatMap((path) => program.getSemanticDiagnostics(program.getSourceFile(path)));
    expect(faults.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, '\n'))).toEqual([]);
  });
});
