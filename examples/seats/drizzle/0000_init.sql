CREATE TABLE `occupancy` (
	`run` text PRIMARY KEY NOT NULL,
	`seats` integer NOT NULL
);
--> statement-breakpoint
CREATE TABLE `seats` (
	`id` text PRIMARY KEY NOT NULL,
	`owner` text NOT NULL,
	`booked` text DEFAULT CURRENT_TIMESTAMP NOT NULL
);
