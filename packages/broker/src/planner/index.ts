// The dashboard plans reassignments with the same code as the controller. Not part of the public API.
export { effectOf, type PartitionLoad, Planner, type Target } from './planner.ts'
