// A setup file. A deploy recognizes a pipeline by this variable, and a test must give the same result everywhere.
delete process.env['CI'];
