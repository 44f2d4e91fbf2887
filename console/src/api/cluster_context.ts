import { createContext } from "preact";
import type { Cluster } from "./types";

/** The last cluster document, for shared components that explain their own data with it. */
export const ClusterContext = createContext<Cluster | undefined>(undefined);
