"""`make test-integration`: commands, real processes and real servers, and every area beside the main job."""
