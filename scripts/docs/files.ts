import { SCHEMA_NAME, schemaText } from '#definitions/task-file/json-schema.ts';
import { createProgram } from '#surfaces/cli/program.ts';
import { cliPage } from './cli-page.ts';
import { taskFilePage } from './task-file-page.ts';

/** The content of each generated file, by its path in the repository. */
export async function generatedFiles(): Promise<ReadonlyMap<string, string>> {
  return new Map([
    ['docs/reference/cli.md', cliPage(await createProgram())],
    ['docs/reference/task-file.md', taskFilePage()],
    [`docs/reference/${SCHEMA_NAME}`, schemaText()],
  ]);
}
