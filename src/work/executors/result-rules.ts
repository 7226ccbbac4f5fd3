/** Tells an agent what to report, in the one format that its client uses. Feedback refers to these rules. */
import type { Execution } from './port.ts';

/** The properties of a prompt's recipient that decide how it reports. */
export interface Reporter {
  /** The client is given the schema of the answer. */
  readonly isStructured?: boolean;
  /** Only a marker line is a result, so every final message needs one. */
  readonly needsMarker?: boolean;
}

const FORMATS = {
  fields: {
    result:
      'Report your result as structured output or, if that is unavailable, as a final message with only the same JSON object. In `summary`,',
    done: 'set `status` to "done"',
    question: 'set `status` to "question", and ask in `reason`',
    blocked: 'set `status` to "blocked", and say in `reason` what you found and what is missing',
    concern: 'list each in `concerns`',
    noChange: 'set `status` to "no-change", and say why in `reason`',
    tests: 'in `testChanges`',
    keep: 'list its `path` in `keep`, with the `version` "ours", "theirs" or "current"',
    commit: 'set `commitMessage` to a subject',
  },
  markers: {
    result: 'Your final message (the one without a tool call) is your result. In it,',
    done: 'end your final message with the line `DONE`',
    question: 'end with the line `QUESTION: <question>`',
    blocked: 'end with the line `BLOCKED: <what you found and what is missing>`',
    concern: 'add one line `CONCERN: <problem>` for each',
    noChange: 'end with the line `NO CHANGES: <reason>`',
    tests: 'in the line `TESTS: <why>`',
    keep: 'add the line `KEEP OURS: <path>`, `KEEP THEIRS: <path>` or `KEEP CURRENT: <path>`',
    commit: 'after all other marker lines, even after `DONE`, add the line `COMMIT: <subject>`',
  },
} as const;

export function resultRules(
  { isStructured, needsMarker }: Reporter,
  worktree: Execution['worktree'],
): readonly string[] {
  const how = FORMATS[isStructured ? 'fields' : 'markers'];
  // In a shared directory, the final message is often the answer that the user asked for.
  const when = worktree === undefined && !isStructured && !needsMarker ? 'Only if a follow-up asks you to' : 'To';
  const rules = [
    `${how.result} state what you did and the outcome. ${when} report the task as done, ${how.done}.`,
    `Make ordinary decisions yourself and state them. If only the user can make a decision that you need, ask a question: ${how.question}. The task waits, and the answer continues this conversation.`,
    `If you cannot complete the task, report that you are blocked: ${how.blocked}. Do the same if the task rests on a wrong premise, such as code or behavior that is not as it claims; do not work around that or document it. Never report unfinished work as done. After a question or a block, your changes to files are kept.`,
    'If you need a command that is not allowed, try it once, by itself, so that the user sees it and can grant it, and report that you are blocked. Do not ask for permission: an answer such as "yes" allows nothing.',
    `Report problems that remain but do not block your task, such as a bug elsewhere or features that do not work together, as concerns: ${how.concern}. Later tasks and the user receive them. Do not repeat one after a follow-up.`,
  ];
  if (worktree === undefined) return rules;
  return [
    ...rules,
    `To report that the task requires no changes, ${how.noChange}. This is verified like a change; it is not a way to give up.`,
    `If you changed or removed existing tests or snapshots, report why the tests changed ${how.tests}.`,
    `Only after you are told of a merge conflict: to report which version of a path you keep, ${how.keep}.`,
    `If you changed files, report a commit message: ${how.commit}, optionally followed by a blank line and a body. It describes the whole task, in the style of the repository's log. raft-manager adds no attribution, so if your instructions require such a line in commits, end the message with it. After a follow-up, give none unless it must change.`,
  ];
}
