"""What the plots of experiments and the diagrams of messages share. It needs matplotlib."""
