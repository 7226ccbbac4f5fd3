/** Reads the files that a model attaches. Their text goes into the log, so every machine and every retry gets the same. */

import { readFile, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { ifBadInput, isCode, messageOf, SwarmError } from '#base/errors/errors.ts';
import { MAX_ATTACHMENT_BYTES } from '#base/limits/tasks.ts';
import { decodeSourceFile } from '#base/shell/text-file.ts';
import { asData } from '#base/values/text.ts';
import type { InlineTask } from '#definitions/task-file/inline-tasks.ts';
import { asBlock, BLOCK_NOTICE } from '#prompts/blocks.ts';
import { type ReadRuleSources, readRestrictions } from '#work/attempt/read-restrictions.ts';
import { readKnownSecrets } from '#work/checks/held/known-secrets.ts';
import { tokensIn } from '#work/checks/held/tokens.ts';
import { Workspace } from '#work/executors/permissions/workspace.ts';
import { findRepository } from '#work/worktree/checkout/check.ts';
import type { RunContext } from '../record/context.ts';

export type TaskWithAttachments = InlineTask & { readonly attachments?: readonly string[] };
export type AttachmentContext = ReadRuleSources & { readonly project: Pick<RunContext['project'], 'state'> };

const INTRODUCTION =
  'These files were attached to describe the work. Your checkout may lack them or have other versions; do not add them to it unless your task says so.';
const TOO_LARGE = `exceeds the limit of ${MAX_ATTACHMENT_BYTES / 1024} KiB for the attachments of one task or goal; attach an excerpt, or name a committed file in the prompt`;

/** Appends the attachments of each task to its prompt. @throws as `readAttachments`, also for a task without a prompt. */
export async function attachToTasks(
  tasks: readonly TaskWithAttachments[],
  context: AttachmentContext,
): Promise<readonly InlineTask[]> {
  const attached: InlineTask[] = [];
  for (const [at, { attachments = [], ...task }] of tasks.entries()) {
    if (attachments.length > 0 && !task.prompt?.trim()) throw refusal(`tasks[${at}] has no prompt to attach files to`);
    const text = await readAttachments(attachments, context);
    attached.push(text === undefined ? task : { ...task, prompt: `${task.prompt}\n\n${text}` });
  }
  return attached;
}

/**
 * The files, quoted for a prompt. Undefined if there are none.
 *
 * @throws SwarmError BAD_INPUT unless all are text files inside `cwd` that fit the limit, have no secret, and may be read.
 */
export async function readAttachments(
  paths: readonly string[],
  context: AttachmentContext,
): Promise<string | undefined> {
  if (paths.length === 0) return undefined;
  const workspace = await Workspace.open({ cwd: context.cwd, secrets: [context.project.state], protectedFiles: [] });
  const top = (await findRepository(workspace.root).catch(ifBadInput)) ?? workspace.root;
  const [whyDenied, secrets] = await Promise.all([
    readRestrictions(top, context),
    readKnownSecrets(top, { environment: context.environment, tasks: [] }),
  ]);
  const read = async (path: string): Promise<string> => {
    const { real, relativePath } = await workspace.resolveForRead(path);
    const invalid = (reason: string) => new SwarmError('BAD_INPUT', `${path} ${reason}`);
    // A rule may name a link or its target.
    const denial = whyDenied(resolve(workspace.root, path)) ?? whyDenied(real);
    if (denial !== undefined) throw invalid(denial);
    const text = await readText(path, real);
    if (text.trim() === '') throw invalid('is empty');
    const [secret] = [...tokensIn(text), ...secrets.valuesIn(text)];
    if (secret !== undefined) throw invalid(`contains ${secret.kind}`);
    const original = secrets.originalOf(relativePath, text);
    if (original !== undefined) throw invalid(`has the content of the private file ${original}`);
    return asBlock(`attachment ${asData(relativePath)}`, text.replaceAll(/\r\n?/g, '\n').replace(/\n$/, ''));
  };
  let quoted = `${INTRODUCTION} ${BLOCK_NOTICE}`;
  for (const path of new Set(paths)) {
    const block = await read(path).catch((error: unknown) => {
      throw refusal(isCode(error, 'ENOENT', 'ENOTDIR') ? `${path} does not exist` : messageOf(error));
    });
    quoted += `\n\n${block}`;
    if (Buffer.byteLength(quoted) > MAX_ATTACHMENT_BYTES) throw refusal(`${path} ${TOO_LARGE}`);
  }
  return quoted;
}

async function readText(path: string, real: string): Promise<string> {
  const found = await stat(real);
  if (found.isDirectory()) throw new SwarmError('BAD_INPUT', `${path} is a directory; list its files`);
  if (!found.isFile()) throw new SwarmError('BAD_INPUT', `${path} is not a regular file`);
  if (found.size > MAX_ATTACHMENT_BYTES) throw new SwarmError('BAD_INPUT', `${path} ${TOO_LARGE}`);
  return decodeSourceFile(path, await readFile(real));
}

function refusal(reason: string): SwarmError {
  return new SwarmError('BAD_INPUT', `attachments: ${reason}`);
}
