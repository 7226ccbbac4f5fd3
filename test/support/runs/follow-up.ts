import { type FollowUp, type FollowUpRequest, planFollowUp, startFollowUp } from '#runs/act/follow-up.ts';
import type { Project } from '#runs/project/project.ts';

/** Plans a follow-up and starts it, as `task follow-up` does. */
export async function addFollowUp(project: Project, request: FollowUpRequest): Promise<FollowUp> {
  return startFollowUp(project, await planFollowUp(project, request));
}
